package demux

// pending is the table of every request that is not settled, and of the kept waiters.
//
// A request is in one of three stages (rule sent-per-frame):
//
//   - queued: it waits for a connection.
//   - writing: it is part of an outstanding write. It stays in this stage even if its connection ends.
//   - sent: a byte was accepted on the current connection.
type pending struct {
	reqs  slab[request]
	calls slab[call] // the calls waiting for releases
	all   chain      // all requests, in arrival order

	seq   uint64 `state:"neutral: only order matters"` // sequence number of the latest request
	queue chain  `state:"derived: reqs"`               // queued requests, in arrival order
	byID  index  `state:"derived: reqs"`               // maps request.id to slots in reqs
	// Maps an OpID to 2*slot in reqs for an acquire, or to 2*slot+1 in calls for a release.
	byOp   index   `state:"derived: reqs"`
	timers []timer `state:"derived: reqs"` // min-heap of request deadlines

	// Number of calls that count toward MaxHeld rather than MaxReleases (rule own-capacity).
	heldSlots int `state:"derived: calls"`
}

// side distinguishes releases from acquires. A reply only matches requests on its own side (rule match).
type side uint8

const (
	releases side = iota // first, because releases take priority
	acquires
	numSides
)

type stage uint8

const (
	queued stage = iota
	writing
	sent
)

type request struct {
	key        string
	id         uint64     // the owner counter of an acquire, the token of a release
	seq        uint64     `state:"derived: pending.all"` // arrival order; zero while the slot is free
	op         OpID       // the caller's operation (acquires only); zero for a kept waiter
	gen        Generation // the connection that carries the request; zero while queued
	sendBy     Time       // when the request stops waiting for a connection
	replyBy    Time       // when the reply is overdue, and from then on when it is missing; meaningless while queued
	replyLimit Time       // if overdue, when the reply is missing even on a connection that delivers others
	deadline   Time       // the caller's deadline; Never if there is none, and for releases and kept waiters
	waitEnd    Time       // call time + wait (acquires only)
	grace      Time       // time allowed for the reply after the wait (acquires only)
	start      int32      // offset of the frame in the outstanding write
	timer      int32      // 1 + index in pending.timers, or 0
	firstCall  int32      // head of the list of calls (releases only)
	lastCall   int32      `state:"derived: firstCall"`
	lease      uint16     // requested lease in seconds (acquires only)
	side       side
	stage      stage
	tries      uint8 // connections on which a byte was accepted or a reply parsed; at most 1 for an acquire
	overdue    bool  // the reply is overdue on the connection that carries the request (rule overdue)
	endCause   Cause // set if the request was abandoned during its write (rule sent-per-frame)
}

// kept reports whether r is a kept waiter: a sent acquire whose call has returned (rules deadline, overdue, shut-down).
func (r *request) kept() bool { return r.side == acquires && r.op == 0 }

// call is one caller of a release (rule one-release).
type call struct {
	op        OpID
	req       int32 `state:"derived: request.firstCall"`
	next      int32
	held      bool // the call took over the slot of a held grant (rule own-capacity)
	cancelled bool // the call was cancelled during a write and is settled when the write finishes
}

func (p *pending) add(s side, key string, id uint64) int32 {
	p.seq++
	slot := p.reqs.add(request{side: s, key: key, id: id, seq: p.seq, deadline: Never})
	p.all.push(s, slot)
	p.queue.push(s, slot)
	p.byID.insert(id, slot)
	return slot
}

// drop frees a request that is settled.
func (p *pending) drop(slot int32) {
	r := p.reqs.at(slot)
	p.disarm(slot)
	if r.stage == queued {
		p.queue.remove(r.side, slot)
	}
	p.all.remove(r.side, slot)
	p.byID.remove(r.id, slot)
	p.reqs.drop(slot)
}

// bindCall adds a caller to a release.
func (p *pending) bindCall(slot int32, op OpID, held bool) {
	callSlot := p.calls.add(call{op: op, req: slot, held: held})
	if r := p.reqs.at(slot); r.firstCall == 0 {
		r.firstCall = callSlot
		r.lastCall = callSlot
	} else {
		p.calls.at(r.lastCall).next = callSlot
		r.lastCall = callSlot
	}

	p.byOp.insert(uint64(op), 2*callSlot+1)
	if held {
		p.heldSlots++
	}
}

// unbindCall removes a call from its release and frees it.
func (p *pending) unbindCall(callSlot int32) {
	c := p.calls.at(callSlot)
	r := p.reqs.at(c.req)

	prev := int32(0)
	for i := r.firstCall; i != callSlot; i = p.calls.at(i).next {
		prev = i
	}
	if prev == 0 {
		r.firstCall = c.next
	} else {
		p.calls.at(prev).next = c.next
	}
	if r.lastCall == callSlot {
		r.lastCall = prev
	}

	p.byOp.remove(uint64(c.op), 2*callSlot+1)
	if c.held {
		p.heldSlots--
	}
	p.calls.drop(callSlot)
}

// allCancelled reports whether every call of release r was cancelled during the write.
func (p *pending) allCancelled(r *request) bool {
	for at := r.firstCall; at != 0; at = p.calls.at(at).next {
		if !p.calls.at(at).cancelled {
			return false
		}
	}
	return true
}

func (p *pending) live(op OpID) bool { return p.byOp.first(uint64(op)) >= 0 }

// release returns the slot of the pending release of key and token, or 0.
func (p *pending) release(key string, token uint64) int32 {
	for i := p.byID.first(token); i >= 0; i = p.byID.next(token, i) {
		if r := p.reqs.at(p.byID.at(i)); r.side == releases && r.key == key {
			return p.byID.at(i)
		}
	}
	return 0
}

// releasing reports whether a release of token is pending for any key.
func (p *pending) releasing(token uint64) bool {
	for i := p.byID.first(token); i >= 0; i = p.byID.next(token, i) {
		if p.reqs.at(p.byID.at(i)).side == releases {
			return true
		}
	}
	return false
}

// take dequeues a request whose frame begins at offset start of a write on connection gen. Its reply is overdue at
// replyBy.
func (p *pending) take(slot int32, gen Generation, start int, replyBy Time) {
	r := p.reqs.at(slot)
	p.queue.remove(r.side, slot)
	r.stage = writing
	r.gen = gen
	r.start = int32(start)
	r.replyBy = replyBy
	p.arm(slot, replyBy)
}

// putBack marks a request as queued again. It must be followed by requeue.
func (p *pending) putBack(slot int32) {
	r := p.reqs.at(slot)
	r.stage = queued
	r.gen = 0
	r.overdue = false
	p.arm(slot, r.sendBy)
}

// requeue rebuilds the queues in arrival order.
func (p *pending) requeue() {
	p.queue.ends = [numSides]ends{}
	for slot := range p.all.slots {
		if r := p.reqs.at(slot); r.stage == queued {
			p.queue.push(r.side, slot)
		}
	}
}

func (p *pending) reset() {
	p.reqs.reset()
	p.calls.reset()
	p.seq = 0
	p.timers = p.timers[:0]
	p.heldSlots = 0
	p.all.reset()
	p.queue.reset()
	p.byID.reset()
	p.byOp.reset()
}

func (p *pending) copyFrom(src *pending) {
	p.reqs.copyFrom(&src.reqs)
	p.calls.copyFrom(&src.calls)
	p.seq = src.seq
	p.timers = append(p.timers[:0], src.timers...)
	p.heldSlots = src.heldSlots
	p.all.copyFrom(&src.all)
	p.queue.copyFrom(&src.queue)
	p.byID.copyFrom(&src.byID)
	p.byOp.copyFrom(&src.byOp)
}
