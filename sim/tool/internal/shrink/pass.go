package shrink

import (
	"ticketing/model/fault"
	"ticketing/sim/engine/choice"
)

// round runs each shrinking pass once, starting with the most effective ones. The expensive random passes run only if
// the others made no progress.
func (s *search) round() {
	before := s.best
	if s.late {
		s.truncate()
	}
	s.walk(2000)
	s.thin(fault.Switch.String())
	s.zeroByName()
	s.truncate()
	s.spans(remove)
	s.spans(zero)
	s.zeroScenario()
	if s.best == before {
		s.mutate()
	}
	if s.best == before {
		s.walk(1000 * int(min(s.best.steps, 64)))
	}
}

func (s *search) scenarioLen() int { return choice.ScenarioDraws(s.draws) }

// edit returns a scratch copy of the best recording.
func (s *search) edit() []choice.Draw {
	s.candidate = append(s.candidate[:0], s.draws...)
	return s.candidate
}

// truncate tries to drop the last half of the recording, then the last quarter, and so on. A replay returns 0 for the
// missing draws.
func (s *search) truncate() {
	for size := len(s.draws) / 2; size > 0 && !s.stopped(); size = min(size, len(s.draws)) {
		if rest := len(s.draws) - size; rest < s.scenarioLen() || !s.try(s.draws[:rest]) {
			size /= 2
		}
	}
}

// zeroByName tries zeroing all draws that share a name, one name at a time. A single attempt can remove every delay,
// for example, or every fault of one kind.
func (s *search) zeroByName() {
	tried := map[string]bool{}
	for i := s.scenarioLen(); i < len(s.draws) && !s.stopped(); i++ {
		name := s.draws[i].Name
		if s.draws[i].Value == 0 || tried[name] {
			continue
		}
		tried[name] = true

		draws := s.edit()
		for k := range draws {
			if draws[k].Name == name {
				draws[k].Value = 0
			}
		}
		if s.try(draws) {
			i = s.scenarioLen() - 1 // Start over, because the indexes changed.
		}
	}
}

// thin tries to remove some occurrences of a fault by zeroing the draws with the given name. It zeroes half of the
// nonzero draws at a time, then a quarter, and so on down to single draws.
//
// This pass saves time when a fault is injected very often. [search.spans] would eventually zero the same draws, but a
// slow client would exhaust the step budget first.
func (s *search) thin(name string) {
	for size := (len(s.nonzero(name)) + 1) / 2; size > 0; size /= 2 {
		for to := len(s.nonzero(name)); to > 0 && !s.stopped(); to = min(to-size, len(s.nonzero(name))) {
			draws := s.edit()
			for _, i := range s.nonzero(name)[max(0, to-size):to] {
				draws[i].Value = 0
			}
			s.try(draws)
		}
	}
}

// nonzero returns the indexes of the nonzero draws with the given name in the best recording.
func (s *search) nonzero(name string) (indexes []int) {
	for i, d := range s.draws {
		if d.Name == name && d.Value != 0 {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// spans tries to shrink the recording by calling the change function on ranges of consecutive draws. It starts with
// large ranges and halves their size down to a single draw. It works from the end of the recording, because changing a
// draw affects the draws after it.
func (s *search) spans(change func(draws []choice.Draw, from, to int) []choice.Draw) {
	for size := max(1, (len(s.draws)-s.scenarioLen())/2); size > 0; size /= 2 {
		for to := len(s.draws); to > s.scenarioLen() && !s.stopped(); to = min(to-size, len(s.draws)) {
			s.try(change(s.edit(), max(s.scenarioLen(), to-size), to))
		}
	}
}

func remove(draws []choice.Draw, from, to int) []choice.Draw {
	return append(draws[:from], draws[to:]...)
}

func zero(draws []choice.Draw, from, to int) []choice.Draw {
	for i := from; i < to; i++ {
		draws[i].Value = 0
	}
	return draws
}

var labelShrink = choice.Label{Stream: choice.Schedule, Name: "shrink"}

// below returns a random integer in [0, n). The sequence is the same in every search.
func (s *search) below(n int) int { return s.random.Choose(labelShrink, n) }

// mutate tries random edits to the recording. Each attempt picks up to four draws and either removes them or gives them
// new values. mutate gives up after 4,000 consecutive attempts without progress.
func (s *search) mutate() {
	for attempts := 0; attempts < 4000 && !s.stopped(); attempts++ {
		draws := s.edit()
		for range 1 + s.below(4) {
			if len(draws) == 0 {
				break
			}
			i := s.below(len(draws))
			if s.below(2) == 0 {
				draws[i].Value = s.below(draws[i].N)
			} else {
				draws = remove(draws, i, i+1)
			}
		}
		if s.try(draws) {
			attempts = -1 // Reset the count after an improvement.
		}
	}
}

// zeroScenario zeroes each scenario draw that the failure does not need.
func (s *search) zeroScenario() {
	for i := 0; i < s.scenarioLen() && !s.stopped(); i++ {
		if s.draws[i].Value != 0 {
			s.try(zero(s.edit(), i, i+1))
		}
	}
}
