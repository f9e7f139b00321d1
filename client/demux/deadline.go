package demux

// timer is an entry in the pending.timers min-heap. Each request has at most one timer, set to its next deadline.
type timer struct {
	at   Time
	seq  uint64
	slot int32
	side side
}

// before reports whether timer a fires before timer b. On a tie, releases come before acquires and older requests
// before newer ones, so the firing order does not depend on the layout of the heap.
func (a *timer) before(b *timer) bool {
	if a.at != b.at {
		return a.at < b.at
	}
	if a.side != b.side {
		return a.side < b.side
	}
	return a.seq < b.seq
}

// earliest returns when the next request timer fires, or Never.
func (p *pending) earliest() Time {
	if len(p.timers) == 0 {
		return Never
	}
	return p.timers[0].at
}

// arm sets a request's timer to the given time or the caller's deadline, whichever is earlier.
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

// disarm removes a request's timer, if any.
func (p *pending) disarm(slot int32) {
	i := int(p.reqs.at(slot).timer) - 1
	if i < 0 {
		return
	}
	p.reqs.at(slot).timer = 0

	// Fill the gap with the heap's last timer, unless that is the one being removed.
	last := len(p.timers) - 1
	moved := p.timers[last]
	p.timers = p.timers[:last]
	if i == last {
		return
	}
	p.timers[i] = moved
	p.sift(i)
}

// sift restores heap order after the timer at index i changes. It is hand-written because container/heap's Fix makes
// BenchmarkAcquireRelease 18% slower with 1,000 pending requests.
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

// place stores t at heap index i and updates its request's back-reference.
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
