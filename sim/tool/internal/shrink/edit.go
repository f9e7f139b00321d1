package shrink

import (
	"ticketing/model/fault"
	"ticketing/sim/engine/choice"
)

// edit applies each kind of edit to the best run, and repeats until none of them helps.
func (s *search) edit() {
	for before := (size{}); s.size != before && !s.stopped(); {
		before = s.size
		// A guest can be preempted hundreds of times in a run, yet one preemption is usually enough for its race.
		s.thin(func(d choice.Draw) bool { return d.Name == fault.Switch.String() })
		s.zeroByName()
		s.truncate()
		if s.size.steps <= longRun {
			s.thin(func(choice.Draw) bool { return true })
		}
		s.zeroScenario()
	}
}

// try replays an edited recording and reports whether it became the new best.
func (s *search) try(draws []choice.Draw) bool {
	before := s.size
	s.steps += int64(len(draws) / 64) // Charge for copying the recording, even if the run ends immediately.
	s.replay.Reset(draws)
	s.consider(s.best.Scenario, &s.replay, s.size.steps+stepsPerKind)
	return s.size != before
}

// tryZeroing tries the best recording with the draws at the given indexes set to 0.
func (s *search) tryZeroing(indexes ...int) bool {
	draws := s.scratch()
	for _, i := range indexes {
		draws[i].Value = 0
	}
	return s.try(draws)
}

func (s *search) scenarioLen() int { return choice.ScenarioDraws(s.best.Draws) }

// scratch returns a copy of the best recording.
func (s *search) scratch() []choice.Draw {
	s.candidate = append(s.candidate[:0], s.best.Draws...)
	return s.candidate
}

// truncate tries to drop the last half of the recording, then the last quarter, and so on. A replay returns 0 for the
// missing draws.
func (s *search) truncate() {
	for size := len(s.best.Draws) / 2; size > 0 && !s.stopped(); size = min(size, len(s.best.Draws)) {
		if rest := len(s.best.Draws) - size; rest < s.scenarioLen() || !s.try(s.best.Draws[:rest]) {
			size /= 2
		}
	}
}

// zeroByName tries zeroing all draws that share a name, one name at a time. A single attempt can remove every delay,
// for example, or every fault of one kind.
func (s *search) zeroByName() {
	tried := map[string]bool{}
	for i := s.scenarioLen(); i < len(s.best.Draws) && !s.stopped(); i++ {
		name := s.best.Draws[i].Name
		if s.best.Draws[i].Value == 0 || tried[name] {
			continue
		}
		tried[name] = true

		if s.tryZeroing(s.nonzero(func(d choice.Draw) bool { return d.Name == name })...) {
			i = s.scenarioLen() - 1 // Start over, because the indexes changed.
		}
	}
}

// thin tries to zero the selected draws, other than the scenario's. It zeroes half of the nonzero ones at a time, then
// a quarter, and so on down to single draws. It works from the end of the recording, because changing a draw affects
// the draws after it.
func (s *search) thin(selects func(choice.Draw) bool) {
	indexes := s.nonzero(selects)
	for size := (len(indexes) + 1) / 2; size > 0; size /= 2 {
		for to := len(indexes); to > 0 && !s.stopped(); to = min(to-size, len(indexes)) {
			if s.tryZeroing(indexes[max(0, to-size):to]...) {
				indexes = s.nonzero(selects)
			}
		}
	}
}

// nonzero returns the indexes of the selected nonzero draws in the best recording, other than the scenario's.
func (s *search) nonzero(selects func(choice.Draw) bool) (indexes []int) {
	for i := s.scenarioLen(); i < len(s.best.Draws); i++ {
		if d := s.best.Draws[i]; d.Value != 0 && selects(d) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// zeroScenario zeroes each scenario draw that the failure does not need.
func (s *search) zeroScenario() {
	for i := 0; i < s.scenarioLen() && !s.stopped(); i++ {
		if s.best.Draws[i].Value != 0 {
			s.tryZeroing(i)
		}
	}
}
