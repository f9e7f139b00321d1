package sweep

import (
	"context"
	"math/bits"
	"slices"

	"ticketing/sim"
	"ticketing/sim/choice"
	"ticketing/sim/replay"
	"ticketing/sim/report/timeline"
)

// The size of a search for a cause.
const (
	causeWorlds   = 64 // restarted from each step that is tried
	causePrefixes = 16 // that are tried first; the largest rise between two of them is halved down to one step
)

// FindCause looks for the step that causes a failure. It restarts the run after some of its steps, many times each,
// with other random choices. The cause is the step after which most of these worlds fail alike, and before which few
// do: the turn of the odds. If there is none, no step stands out. The search stops early when ctx ends.
func (s *Session) FindCause(ctx context.Context, c *replay.File) (odds []timeline.Estimate) {
	most := causePrefixes + 1 + bits.Len64(uint64(c.Step/causePrefixes))
	try := func(step int64) timeline.Estimate {
		s.progress(int64(len(odds)*causeWorlds), int64(most*causeWorlds))
		return s.restart(c, step)
	}
	for i := range int64(causePrefixes + 1) {
		step := c.Step * i / causePrefixes
		if ctx.Err() == nil && (i == 0 || step > odds[len(odds)-1].Step) {
			odds = append(odds, try(step))
		}
	}
	for {
		cause := largestRise(odds)
		if cause == 0 {
			return odds
		}
		if odds[cause].Step-odds[cause-1].Step == 1 || ctx.Err() != nil {
			odds[cause].Turn = true
			return odds
		}
		middle := (odds[cause].Step + odds[cause-1].Step) / 2
		odds = slices.Insert(odds, cause, try(middle))
	}
}

// restart runs worlds that begin like a case, up to a step, and go on at random.
func (s *Session) restart(c *replay.File, step int64) timeline.Estimate {
	o := timeline.Estimate{Step: step, Runs: causeWorlds}
	known := c.Draws[:choice.ScenarioDraws(c.Draws)]
	if step > 0 {
		begun, res, _ := c.Replay(s, sim.Config{StepsMax: step})
		known, o.At = begun.Draws, int64(res.At)
	}
	var answers choice.Branch
	for i := range uint64(causeWorlds) {
		answers.Reset(known, uint64(step)<<32|i)
		res, err := s.Run(c.Seed, sim.Config{Scenario: c.Scenario, Source: &answers})
		if err == nil && c.Expects(res) {
			o.Failures++
		}
		if Hangs(&res) {
			break // the next one may not end either
		}
	}
	return o
}

// largestRise is the index of the odds whose failures exceed those of the ones before by most. 0: no rise is more than
// chance makes.
func largestRise(odds []timeline.Estimate) int {
	best, most := 0, 0
	for i := 1; i < len(odds); i++ {
		from, to := odds[i-1].Failures, odds[i].Failures
		if to-from > most && exceedsChance(from, to) {
			best, most = i, to-from
		}
	}
	return best
}

// exceedsChance reports whether two samples of causeWorlds worlds differ by three standard errors or more, if the
// share of failures in both together is taken for the true one.
func exceedsChance(from, to int) bool {
	rise, sum := to-from, from+to
	return rise > 0 && 2*causeWorlds*rise*rise >= 9*sum*(2*causeWorlds-sum)
}
