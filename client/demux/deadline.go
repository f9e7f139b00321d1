package demux

// timer is the entry of one request in the min-heap pending.timers. A request has at most one timer, which is set to
// the next of its limits.
type timer struct {
	at   Time
	seq  uint64
	slot int32
	side side
}

// before reports whether a fires before b. Ties are broken by side and arrival, so that the firing order does not
// depend on the layout of the heap.
func (a *timer) before(b *timer) bool {
	if a.at != b.at {
		return a.at < b.at
	}
	if a.side != b.side {
		return a.side < b.side
	}
	return a.seq < b.seq
}

// earliest returns the time of the first timer of any request, or Never.
func (p *pending) earliest() Time {
	if len(p.timers) == 0 {
		return Never
	}
	return p.timers[0].at
}

// arm sets or replaces the timer of a request. It fires at the given time or the caller's deadline, whichever is first.
func (p *pending) arm(slot int32, at Time) {
	r := p.reqs.at(slot)
	if r.timer == 0 {
		p.timers = append(p.timers, timer{seq: r.seq, slot: slot, side: r.side})
		r.timer = int32(len(p.timers))
	}

	i := int(r.timer) - 1
	p.timers[i].at = min(at, r.deadline)
	p.sift(i)
}

// disarm removes the timer of a request, if it has one.
func (p *pending) disarm(slot int32) {
	i := int(p.reqs.at(slot).timer) - 1
	if i < 0 {
		return
	}
	p.reqs.at(slot).timer = 0

	// The heap's last timer fills the gap, unless it is the one that is removed.
	last := len(p.timers) - 1
	moved := p.timers[last]
	p.timers = p.timers[:last]
	if i == last {
		return
	}
	p.timers[i] = moved
	p.sift(i)
}

// sift restores the heap order after the timer at i has changed, by moving that timer up or down. It is written out
// because with heap.Fix from container/heap, BenchmarkAcquireRelease takes 18% longer at 1,000 pending requests.
func (p *pending) sift(i int) {
	t := p.timers[i]
	for i > 0 {
		up := (i - 1) / 2
		if !t.before(&p.timers[up]) {
			break
		}
		p.place(i, p.timers[up])
		i = up
	}

	for {
		down := 2*i + 1
		if down >= len(p.timers) {
			break
		}
		if down+1 < len(p.timers) && p.timers[down+1].before(&p.timers[down]) {
			down++
		}
		if !p.timers[down].before(&t) {
			break
		}
		p.place(i, p.timers[down])
		i = down
	}
	p.place(i, t)
}

// place stores t at position i of the heap, and records that position in its request.
func (p *pending) place(i int, t timer) {
	p.timers[i] = t
	p.reqs.at(t.slot).timer = int32(i) + 1
}

// after returns t + span, saturating at Never.
func after(t, span Time) Time {
	if t > Never-span {
		return Never
	}
	return t + span
}
