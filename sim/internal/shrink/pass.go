package shrink

import "ticketing/sim/choice"

// round tries every change once, those that save most first. Changes of several picks at once come last: they are
// tried only where no single one helps.
func (s *search) round() {
	before := s.best
	s.restart(2000)
	s.cutEnd()
	s.spans(remove)
	s.spans(calm)
	if s.best == before {
		s.shake()
	}
	if s.best == before {
		s.restart(1000 * min(s.best.steps, 64))
	}
}

func (s *search) scenarioPicks() int { return choice.ScenarioDraws(s.picks) }

// edit copies the best record, to be changed.
func (s *search) edit() []choice.Draw {
	s.candidate = append(s.candidate[:0], s.picks...)
	return s.candidate
}

// cutEnd drops the end of the record: half of it, a quarter, and so on. A replay answers 0 from there on.
func (s *search) cutEnd() {
	for size := len(s.picks) / 2; size > 0; size = min(size, len(s.picks)) {
		if rest := len(s.picks) - size; rest < s.scenarioPicks() || !s.try(s.picks[:rest]) {
			size /= 2
		}
	}
}

// spans changes spans of picks: half of all, a quarter, and so on down to single ones. It goes backwards, because
// what comes late depends on what comes early.
func (s *search) spans(change func(picks []choice.Draw, from, to int) []choice.Draw) {
	for size := max(1, (len(s.picks)-s.scenarioPicks())/2); size > 0; size /= 2 {
		for to := len(s.picks); to > s.scenarioPicks(); to = min(to-size, len(s.picks)) {
			s.try(change(s.edit(), max(s.scenarioPicks(), to-size), to))
		}
	}
}

func remove(picks []choice.Draw, from, to int) []choice.Draw {
	return append(picks[:from], picks[to:]...)
}

func calm(picks []choice.Draw, from, to int) []choice.Draw {
	for i := from; i < to; i++ {
		picks[i].Value = 0
	}
	return picks
}

var labelShrink = choice.Label{Stream: choice.Schedule, Name: "shrink"}

// draws returns random numbers below n, the same for the same seed.
func draws(seed uint64) func(n int) int {
	var random choice.Seeded
	random.Reset(seed)
	return func(n int) int { return random.Choose(labelShrink, n) }
}

// shake changes up to four picks anywhere at once, 4,000 times: it draws their answers anew or removes them.
func (s *search) shake() {
	draw := draws(uint64(len(s.picks)))
	for tries := 0; tries < 4000 && !s.ended(); tries++ {
		picks := s.edit()
		for range 1 + draw(4) {
			if len(picks) == 0 {
				break
			}
			i := draw(len(picks))
			if draw(2) == 0 {
				picks[i].Value = draw(picks[i].N)
			} else {
				picks = remove(picks, i, i+1)
			}
		}
		if s.try(picks) {
			tries = -1 // everything may be smaller now
		}
	}
}

// restart runs worlds that keep only the beginning of the record, or only its scenario made calmer, and answer at
// random from there on. A run that went another way may fail sooner, and no few changes lead from one to the other.
func (s *search) restart(times int64) {
	draw := draws(s.branched)
	for ; times > 0 && !s.ended(); times-- {
		s.branched++
		picks := s.edit()
		known := picks[:s.scenarioPicks()]
		if draw(4) == 0 {
			known = picks[:len(known)+draw(len(picks)-len(known)+1)]
		} else {
			for range 1 + draw(3) {
				if len(known) > 0 {
					p := &known[draw(len(known))]
					p.Value = draw(p.Value + 1)
				}
			}
		}
		s.branch.Reset(known, s.branched)
		s.run(&s.branch)
	}
}
