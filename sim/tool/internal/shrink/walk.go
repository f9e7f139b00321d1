package shrink

import (
	"slices"

	"ticketing/sim/engine/choice"
)

// longRun is the run length, in steps, beyond which editing a recording effectively produces a new random run.
const longRun = 200

// walk looks for smaller failing runs that cannot be reached by editing the recording. It performs a random walk over
// scenario settings: each attempt changes the settings slightly and runs a new random simulation.
//
// If that simulation fails, the walk keeps the change. Over time, this removes settings that are irrelevant to the
// failure. We let each simulation take somewhat more steps than the best run, because the best run is usually a lucky
// outlier.
//
// The walk ends after the given number of attempts without progress, or once it uses most of the remaining budget.
func (s *search) walk(attempts int) {
	end := int64(unlimited)
	if s.Steps > 0 {
		end = s.Steps - (s.Steps-s.steps)/4
	}
	current := slices.Clone(s.draws[:s.scenarioLen()])
	active := activeNames(s.draws)

	var src filtered
	for left := attempts; left > 0 && s.steps < end && !s.stopped(); left-- {
		before := s.best
		src.Reset(s.nextPrefix(current), uint64(s.steps))
		src.boost = 1 << (2 * s.below(3))
		src.names = s.nextNames(src.names[:0], active)

		// Choose the candidate's step limit. Removing faults matters more than removing steps, so a candidate with
		// fewer faults may run longer. If the limit is high, lower it by a random factor: most failures can also occur
		// in a much shorter run, and short runs are cheaper to try.
		stepsMax := s.best.steps * 3 / 2
		if len(src.names) < len(active) && s.best.kinds > 0 {
			stepsMax = 4*s.best.steps + 50
		}
		if stepsMax > longRun {
			stepsMax = max(longRun, stepsMax>>s.below(6))
		}

		if s.consider(&src, stepsMax) {
			current = append(current[:0], s.record.Draws[:choice.ScenarioDraws(s.record.Draws)]...)
		}
		if s.best != before {
			active = activeNames(s.draws)
			left = attempts
		}
	}
}

// nextPrefix returns the draws that the walk's next run starts with. Usually these are the current scenario settings
// with a few random changes. Most changes lower a value. A few raise one, because a larger size or timeout may trigger
// the failure sooner.
func (s *search) nextPrefix(current []choice.Draw) []choice.Draw {
	if rest := len(s.draws) - s.scenarioLen(); s.best.steps <= longRun && s.below(4) == 0 {
		return s.edit()[:s.scenarioLen()+s.below(rest+1)]
	}

	s.candidate = append(s.candidate[:0], current...)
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
// usually picks a subset of the active events (those that occur in the best run).
func (s *search) nextNames(names, active []string) []string {
	switch s.below(8) {
	case 0, 1, 2:
		return append(names, active...)
	case 3, 4: // The most recent events are the likeliest cause.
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

// filtered is a [choice.Branch] that allows only selected faults and other random events to occur. The names field
// lists the allowed events, and their probabilities are multiplied by the boost factor.
type filtered struct {
	choice.Branch
	names []string
	boost int
}

// Choose implements [choice.Source].
func (f *filtered) Choose(label choice.Label, n int) int {
	if label.Probability == 0 || label.Stream == choice.Scenario {
		return f.Branch.Choose(label, n)
	}
	if prob := int(label.Probability); prob < choice.ProbOne/2 {
		label.Probability = uint16(min(prob*f.boost, choice.ProbOne/2))
	}
	if value := f.Branch.Choose(label, n); value != 0 && slices.Contains(f.names, label.Name) {
		return value
	}
	return 0
}
