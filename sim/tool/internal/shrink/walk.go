package shrink

import (
	"slices"

	"ticketing/sim/engine/choice"
)

// longRun is the number of steps beyond which an edit of the recording amounts to a new random run.
const longRun = 200

// walk is a random walk over scenarios, with a new random run in each. It finds the failures that no small edit would
// reach. It moves on whenever a run fails about as soon as the best one, which was lucky, so that what the failure does
// not need fades away. It ends after so many runs without progress, or when it has used most of the remaining budget.
func (s *search) walk(tries int) {
	end := int64(unlimited)
	if s.Steps > 0 {
		end = s.Steps - (s.Steps-s.steps)/4
	}
	here := slices.Clone(s.draws[:s.scenarioLen()])
	active := activeNames(s.draws)

	var src filtered
	for left := tries; left > 0 && s.steps < end && !s.stopped(); left-- {
		before := s.best
		src.Reset(s.nextPrefix(here), uint64(s.steps))
		src.boost = 1 << (2 * s.below(3))
		src.names = s.nextNames(src.names[:0], active)

		// Fewer faults are worth more steps. Most failures of a long run can also come much sooner, which is cheaper to
		// try.
		stepsMax := s.best.steps * 3 / 2
		if len(src.names) < len(active) && s.best.kinds > 0 {
			stepsMax = 4*s.best.steps + 50
		}
		if stepsMax > longRun {
			stepsMax = max(longRun, stepsMax>>s.below(6))
		}

		if s.consider(&src, stepsMax) {
			here = append(here[:0], s.record.Draws[:choice.ScenarioDraws(s.record.Draws)]...)
		}
		if s.best != before {
			active = activeNames(s.draws)
			left = tries
		}
	}
}

// nextPrefix returns the draws with which the next run of a walk starts. Usually they are a neighbor of the scenario
// here. It mostly lowers draws, but raises some, because another size or timeout may show the failure sooner.
func (s *search) nextPrefix(here []choice.Draw) []choice.Draw {
	if rest := len(s.draws) - s.scenarioLen(); s.best.steps <= longRun && s.below(4) == 0 {
		return s.edit()[:s.scenarioLen()+s.below(rest+1)]
	}

	s.candidate = append(s.candidate[:0], here...)
	oneIn := 4 << s.below(5)
	for i := range s.candidate {
		// A scenario draws its sizes first, and they matter most.
		if d := &s.candidate[i]; d.Value > 0 && s.below(min(oneIn, 3+i/2)) == 0 {
			d.Value = s.below(2) * s.below(d.Value)
		} else if s.below(4*oneIn) == 0 {
			d.Value = s.below(d.N)
		}
	}
	return s.candidate
}

// nextNames appends the names of the draws that may be nonzero in the next run of a walk. active has those of the best.
func (s *search) nextNames(names, active []string) []string {
	switch s.below(8) {
	case 0, 1, 2:
		return append(names, active...)
	case 3, 4: // what happened last is the likeliest cause
		return append(names, active[:s.below(len(active)+1)]...)
	case 5: // another fault of the original may do alone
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

// activeNames returns the names of the draws that are nonzero somewhere after the scenario, the most recent first.
func activeNames(draws []choice.Draw) (names []string) {
	for _, d := range slices.Backward(draws[choice.ScenarioDraws(draws):]) {
		if d.Value != 0 && !slices.Contains(names, d.Name) {
			names = append(names, d.Name)
		}
	}
	return names
}

// filtered is a [choice.Branch] that changes the probabilities of faults and other chance events, whatever the scenario
// says: it multiplies those with certain names, and turns off the rest.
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
