package shrink

import "ticketing/sim/choice"

// smallBudget is the budget, in steps, below which a round starts with coarse passes. They make progress in few runs,
// but tend to switch off faults that a shorter failure needs.
const smallBudget = 1_000_000

// round runs each pass once, the most productive first. The expensive random passes run only if the others made no
// progress.
func (s *search) round() {
	before := s.best
	if 0 < s.Steps && s.Steps < smallBudget {
		s.scaleDown(500)
		s.zeroByName()
	}
	s.restart(2000)
	s.truncate()
	s.spans(remove)
	s.spans(zero)
	if s.best == before {
		s.mutate()
	}
	if s.best == before {
		s.restart(500 * min(s.best.steps, 64))
	}
	if s.best == before {
		s.redraw(500 * min(s.best.steps, 64))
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
	for size := len(s.draws) / 2; size > 0; size = min(size, len(s.draws)) {
		if rest := len(s.draws) - size; rest < s.scenarioLen() || !s.try(s.draws[:rest]) {
			size /= 2
		}
	}
}

// zeroByName zeroes all draws of one name at a time. One run can thus remove every delay, or every fault of a kind.
func (s *search) zeroByName() {
	tried := map[string]bool{}
	for i := s.scenarioLen(); i < len(s.draws); i++ {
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
			i = s.scenarioLen() - 1 // the draws have moved
		}
	}
}

// spans applies change to spans of draws, halving the span size down to a single draw. It works backwards because later
// draws depend on earlier ones.
func (s *search) spans(change func(draws []choice.Draw, from, to int) []choice.Draw) {
	for size := max(1, (len(s.draws)-s.scenarioLen())/2); size > 0; size /= 2 {
		for to := len(s.draws); to > s.scenarioLen(); to = min(to-size, len(s.draws)) {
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

// newRandom returns a deterministic generator of integers in [0, n).
func newRandom(seed uint64) func(n int) int {
	var random choice.Seeded
	random.Reset(seed)
	return func(n int) int { return random.Choose(labelShrink, n) }
}

// mutate redraws or removes up to four random draws at a time. It gives up after 4,000 consecutive attempts without
// progress.
func (s *search) mutate() {
	random := newRandom(uint64(len(s.draws)))
	for tries := 0; tries < 4000 && !s.stopped(); tries++ {
		draws := s.edit()
		for range 1 + random(4) {
			if len(draws) == 0 {
				break
			}
			i := random(len(draws))
			if random(2) == 0 {
				draws[i].Value = random(draws[i].N)
			} else {
				draws = remove(draws, i, i+1)
			}
		}
		if s.try(draws) {
			tries = -1 // progress renews the budget
		}
	}
}

// scaleDown lowers up to half of the scenario draws at once, and continues at random. It reaches a small cluster within
// the few runs that the budget of a slow client allows.
func (s *search) scaleDown(times int) {
	random := newRandom(s.branchSeed)
	for ; times > 0 && !s.stopped(); times-- {
		s.branchSeed++
		prefix := s.edit()[:s.scenarioLen()]
		oneIn := 2 << random(3)
		for i := range prefix {
			if d := &prefix[i]; d.Value > 0 && random(oneIn) == 0 {
				d.Value = random(d.Value)
			}
		}

		s.branch.Reset(prefix, s.branchSeed)
		s.run(&s.branch)
	}
}

// redraw gives some scenario draws any value, even a higher one, and continues at random. Earlier passes switch off
// every fault that the best run lacks. This one brings them back, since another fault may show the failure sooner.
func (s *search) redraw(times int64) {
	random := newRandom(s.branchSeed)
	for ; times > 0 && !s.stopped(); times-- {
		s.branchSeed++
		prefix := s.edit()[:s.scenarioLen()]
		oneIn := 4 << random(3)
		for i := range prefix {
			if d := &prefix[i]; d.Value > 0 && random(2) == 0 {
				d.Value = 0
			} else if random(oneIn) == 0 {
				d.Value = random(d.N)
			}
		}

		s.branch.Reset(prefix, s.branchSeed)
		if s.run(&s.branch) {
			s.zeroScenario()
			return // the cheaper passes go on from here
		}
	}
}

// zeroScenario zeroes each scenario draw that the failure does not need.
func (s *search) zeroScenario() {
	for i := 0; i < s.scenarioLen(); i++ {
		if s.draws[i].Value != 0 {
			s.try(zero(s.edit(), i, i+1))
		}
	}
}

// restart keeps either a prefix of the recording or a reduced copy of its scenario draws, and continues at random. This
// finds shorter failures that no small edit of the recording would reach.
func (s *search) restart(times int64) {
	random := newRandom(s.branchSeed)
	for ; times > 0 && !s.stopped(); times-- {
		s.branchSeed++
		draws := s.edit()
		prefix := draws[:s.scenarioLen()]
		if random(4) == 0 {
			prefix = draws[:len(prefix)+random(len(draws)-len(prefix)+1)]
		} else {
			for range 1 + random(3) {
				if len(prefix) > 0 {
					d := &prefix[random(len(prefix))]
					d.Value = random(d.Value + 1)
				}
			}
		}

		s.branch.Reset(prefix, s.branchSeed)
		s.run(&s.branch)
	}
}
