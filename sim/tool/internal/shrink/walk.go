package shrink

import (
	"slices"

	"ticketing/sim/engine/choice"
)

const (
	// readableRun is the run length, in steps, that a reader can easily follow. The walk tries harder above it.
	readableRun = 60
	// longRun is the run length, in steps, beyond which editing a recording effectively produces a new random run.
	longRun = 200
	// attemptsMax is the number of attempts without progress after which the walk stops shortening a readable run.
	attemptsMax = 8000
)

// A position is where a random walk over scenario settings stands: at a run that failed.
type position struct {
	scenario string
	settings []choice.Draw // the run's scenario draws
	active   []string      // the run's activeNames
}

func (p *position) moveTo(run Recording) {
	p.scenario = run.Scenario
	p.settings = append(p.settings[:0], run.Draws[:choice.ScenarioDraws(run.Draws)]...)
	p.active = activeNames(run.Draws)
}

// A walker is the state of [search.walk].
type walker struct {
	near position // the latest run that failed like the original, with no more kinds of fault than the best run

	// far is the latest short run that violated any property. One bug often has several symptoms, and settings that
	// quickly cause a common symptom are a good place to look for a rare one.
	far position

	src    filtered
	branch choice.Branch
	seeded choice.Seeded
}

// walk looks for smaller failing runs that cannot be reached by editing the recording. It performs a random walk over
// scenario settings: each attempt changes the settings slightly and runs a new random simulation. If that simulation
// fails with no more kinds of fault than the best run, the walk keeps the change. Over time, this removes settings that
// are irrelevant to the failure.
//
// The walk ends after half the budget without progress, and leaves a quarter of the remaining budget for edits. If the
// best run is readable, the walk also ends after attemptsMax attempts without progress. It reports whether it ended
// with a readable run for lack of progress.
func (s *search) walk() (exhausted bool) {
	end := s.Steps - (s.Steps-s.steps)/4
	var w walker
	w.near.moveTo(s.best)

	for since := s.steps; s.steps < end && !s.stopped(); {
		isReadable := s.size.steps <= readableRun
		if idle := s.steps - since; idle >= s.Steps/2 || isReadable && idle >= attemptsMax*(s.size.steps+s.StartSteps) {
			return isReadable
		}

		before := s.size
		scenario, stepsMax := s.nextAttempt(&w)
		o := s.consider(scenario, &w.src, stepsMax)
		run := Recording{scenario, s.record.Draws}
		if o.Fails && sizeOf(o, nil).hasNoMoreFaults(s.size) {
			w.near.moveTo(run)
		} else if o.Violates && o.Steps <= longRun {
			w.far.moveTo(run)
		}
		if s.size.compareCost(before) != 0 {
			since = s.steps
		}
	}
	return false
}

// nextAttempt prepares w.src for the walk's next run, and returns the run's scenario and step limit.
func (s *search) nextAttempt(w *walker) (scenario string, stepsMax int64) {
	seed := uint64(s.steps)
	w.src.boost = 1 << (2 * s.below(3))

	// Allow somewhat more steps than the best run took, because the best run is usually a lucky outlier.
	stepsMax = s.size.steps * 3 / 2

	// Under any settings like the current ones, the failure may be very unlikely, or need a long preamble. Every other
	// attempt is therefore a short run elsewhere, with any faults: near w.far, or in a scenario drawn afresh.
	if len(s.Scenarios) > 0 && s.below(2) == 0 {
		w.src.allowsAll = true
		if w.far.settings != nil && s.below(2) == 0 {
			w.branch.Reset(s.nextSettings(w.far.settings), seed)
			w.src.Source = &w.branch
			return w.far.scenario, min(stepsMax, longRun)
		}
		w.seeded.Reset(seed)
		w.src.Source = &w.seeded
		return s.Scenarios[s.below(len(s.Scenarios))], min(stepsMax, longRun)
	}

	if rest := len(s.best.Draws) - s.scenarioLen(); s.size.steps <= longRun && s.below(4) == 0 {
		scenario = s.best.Scenario // Keep the start of the best run, and look for a quicker end.
		w.branch.Reset(s.scratch()[:s.scenarioLen()+s.below(rest+1)], seed)
	} else {
		scenario = w.near.scenario
		w.branch.Reset(s.nextSettings(w.near.settings), seed)
	}
	w.src.Source, w.src.allowsAll = &w.branch, false
	w.src.names = s.nextNames(w.src.names[:0], w.near.active)
	if len(w.src.names) < len(w.near.active) {
		// size.cost charges for each kind of fault, so a run with fewer kinds can be longer and still be the best.
		stepsMax = s.size.cost() * 3 / 2
	}

	// Most failures can also occur in a much shorter run, which is cheaper to try. Each doubling of the limit is
	// therefore half as likely, and gets about the same share of the budget.
	limit := int64(longRun)
	for limit < stepsMax && s.below(2) == 0 {
		limit *= 2
	}
	return scenario, min(stepsMax, limit)
}

var labelShrink = choice.Label{Stream: choice.Schedule, Name: "shrink"}

// below returns a random integer in [0, n). The sequence is the same in every search.
func (s *search) below(n int) int { return s.random.Choose(labelShrink, n) }

// nextSettings returns a copy of the given scenario draws with a few random changes. Most changes lower a value. A few
// raise one, because a larger size or timeout may trigger the failure sooner.
func (s *search) nextSettings(settings []choice.Draw) []choice.Draw {
	s.candidate = append(s.candidate[:0], settings...)
	oneIn := 4 << s.below(5)
	for i := range s.candidate {
		// Favor the earliest draws, which set the scenario's sizes and matter most.
		if d := &s.candidate[i]; d.Value > 0 && s.below(min(oneIn, 3+i/2)) == 0 {
			d.Value = s.below(2) * s.below(d.Value)
		} else if s.below(4*oneIn) == 0 {
			d.Value = s.below(d.N)
		}
	}
	return s.candidate
}

// nextNames chooses the faults and other random events to enable in the walk's next run and appends them to names. It
// usually picks a subset of the active events.
func (s *search) nextNames(names, active []string) []string {
	switch s.below(8) {
	case 0, 1, 2:
		return append(names, active...)
	case 3, 4: // active begins with the most recent events, which are the likeliest cause.
		return append(names, active[:s.below(len(active)+1)]...)
	case 5: // A different fault from the original run may be enough on its own.
		active = s.original
	}

	oneIn := 2 << s.below(3)
	for _, name := range active {
		if s.below(oneIn) != 0 {
			names = append(names, name)
		}
	}
	return names
}

// activeNames returns the distinct names of the nonzero draws that follow the scenario draws, most recent first.
func activeNames(draws []choice.Draw) (names []string) {
	for _, d := range slices.Backward(draws[choice.ScenarioDraws(draws):]) {
		if d.Value != 0 && !slices.Contains(names, d.Name) {
			names = append(names, d.Name)
		}
	}
	return names
}

// filtered is a [choice.Source] that allows only selected faults and other random events to occur.
type filtered struct {
	choice.Source
	names     []string // the allowed events
	allowsAll bool     // ignore names
	boost     int      // multiplies the probability of each allowed event
}

// Choose implements [choice.Source].
func (f *filtered) Choose(label choice.Label, n int) int {
	if label.Probability == 0 || label.Stream == choice.Scenario {
		return f.Source.Choose(label, n)
	}
	if prob := int(label.Probability); prob < choice.ProbOne/2 {
		label.Probability = uint16(min(prob*f.boost, choice.ProbOne/2))
	}
	if value := f.Source.Choose(label, n); value != 0 && (f.allowsAll || slices.Contains(f.names, label.Name)) {
		return value
	}
	return 0
}
