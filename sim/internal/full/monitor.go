package main

import (
	"bytes"
	"cmp"
	"fmt"
	"hash/fnv"
	"math"
	"slices"
	"time"

	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/wasm/guest"
)

// A monitor watches the inputs and effects of a client's core to check that the I/O loop drives the core correctly. It
// needs no locks because code in this package is never preempted.
type monitor struct {
	env     *guest.Env
	options *demux.Options // the core's, with defaults applied

	sizes    demux.Sizes // of the core after the latest step
	deadline demux.Time  // of the core after the latest step

	due     time.Time   // the core's deadline, or zero
	alarm   *time.Timer // fires at due, as the I/O loop's timer should; the simulator may delay both
	alarmAt time.Time   // when alarm fired; reset to zero by the next step

	conns  map[demux.Generation]*connState // connections between EffectDial and InputClosed
	latest *connState                      // the connection of the latest EffectDial
	writes []uint32                        // checksums of writes that have not reached the transport yet

	// The transport's connections count as streams from the start of their dial until their Close returns.
	streamsBegun, streamsEnded int
	streamsClosing             int // calls to a stream's Close in progress, and writes that outlast one

	// pieceMax is the largest single write the transport receives. Longer writes from the core arrive in pieces.
	pieceMax int

	calls    map[tag]*acquire        // the workload's acquires in progress
	acquires map[demux.OpID]*acquire // the calls whose attempts are pending in the core
	watched  []*watch                // one for each workload release and each Do that holds a lock
	releases map[demux.OpID]release  // the release calls that are pending in the core
	granted  map[grantID]bool        // grants given to callers that have not yet received a release reply

	opened   bool // a connection has opened
	shutdown shutdown
	ledger   ledger
	stats    statsLog
}

// A connState tracks one of the core's connections.
type connState struct {
	opened, writing bool
	closed          bool   // the core has closed the connection, and needs no more of its bytes
	ended           bool   // the core has received InputClosed
	unread          []byte // bytes that the transport's Read has returned, but that have not reached the core
}

// A grantID identifies a grant. The token alone is not enough, because a node that forges replies can reuse a token for
// several keys.
type grantID struct {
	key   string
	token uint64
}

// A release is a call that releases the given grant.
type release struct {
	grant    grantID
	promised bool
}

// A watch records what the core does with the releases of the given grant.
type watch struct {
	grant     grantID
	onRequest func()       // called when a release reaches the core; may be nil
	result    demux.Effect // the most recent result of a call; zero if none has completed

	calls, cancelled int // the number of calls that have completed, and how many of those were cancelled

	firstReply, lastReply time.Time // when a release first and last got a reply, even after its call
}

// record notes the result of a release.
func (w *watch) record(e *demux.Effect) {
	if e.Kind == demux.EffectComplete {
		w.result = *e
		w.calls++
	}
	if e.Kind == demux.EffectComplete && e.Cause == demux.CauseCancelled {
		w.cancelled++
	}
	if endsGrant(e.Outcome) {
		w.lastReply = time.Now()
		w.firstReply = cmp.Or(w.firstReply, w.lastReply)
	}
}

// writesMax limits the length of monitor.writes. An entry leaks if its connection ends before the write reaches the
// transport. All other entries are short-lived, so we can safely drop the oldest entry at the limit.
const writesMax = 256

// A result is the core's result for an acquire, along with the circumstances that its error must mention.
type result struct {
	demux.Effect
	at          time.Time // when the core produced it
	contextDone bool      // the call's context was done by then
	closing     bool      // the core had received InputClose
}

func newMonitor(env *guest.Env, options *demux.Options) *monitor {
	m := &monitor{
		env:      env,
		options:  options,
		ledger:   ledger{options: options, locks: map[grantID]*lock{}},
		conns:    map[demux.Generation]*connState{},
		writes:   make([]uint32, 0, writesMax),
		pieceMax: math.MaxInt,
		calls:    map[tag]*acquire{},
		acquires: map[demux.OpID]*acquire{},
		releases: map[demux.OpID]release{},
		granted:  map[grantID]bool{},
	}
	m.alarm = time.AfterFunc(0, func() {
		if now := time.Now(); !m.due.IsZero() && !now.Before(m.due) {
			m.alarmAt = now
		}
	})
	return m
}

// step is the client's step hook.
func (m *monitor) step(core *demux.Machine, now demux.Time, in *demux.Input, effects []demux.Effect) {
	m.checkTime(now, core.Deadline())
	s := &step{now: now, in: in, effects: effects, before: m.sizes, timerDue: m.deadline <= now}
	s.closing = m.shutdown.began
	m.sizes, m.deadline = core.Sizes(), core.Deadline()

	if problem := m.checkInput(s); problem != "" {
		fail(m.env, adapter.PropertyIOLoop, problem, describeInput(in))
	}
	for i := range effects {
		m.noteEffect(s, &effects[i])
	}
	for _, id := range m.ledger.followLane(s, core) {
		m.dropRelease(s, id)
	}
	m.checkShutdown(s)
	m.stats.step(m.sizes, effects, len(m.conns))
}

// describeInput returns the fields of an input that the I/O loop is responsible for.
func describeInput(in *demux.Input) string {
	text := fmt.Sprint("the input is ", in.Kind)
	if in.Gen != 0 {
		text += fmt.Sprint(", for generation ", in.Gen)
	}
	switch in.Kind {
	case demux.InputReceived:
		text += ", with " + trace.Quote(in.Data)
	case demux.InputWrote:
		text += fmt.Sprintf(", with N %d and Failed %t", in.N, in.Failed)
	}
	return text
}

// checkTime checks that the I/O loop did not sleep through the core's deadline, then sets the alarm for the next
// deadline.
func (m *monitor) checkTime(now, next demux.Time) {
	// A late tick is not the client's fault if the simulator preempted the I/O loop or a goroutine holding the loop's
	// mutex. Skip the check if any preempted goroutine has just resumed.
	exempt := time.Now().Equal(m.env.Resumed())
	if late := time.Since(m.alarmAt); !m.alarmAt.IsZero() && late > 0 && !exempt {
		fail(m.env, adapter.PropertyIOLoop, "the core gets a tick late",
			fmt.Sprintf("the core's deadline passed %v earlier", late))
	}
	m.alarmAt, m.due = time.Time{}, time.Time{}

	if next == demux.Never {
		m.alarm.Stop()
	} else {
		m.due = time.Now().Add(time.Duration(next - now))
		m.alarm.Reset(time.Until(m.due))
	}
}

// checkInput records an input and describes how it violates the [demux.Core] contract. It returns "" for a valid input.
func (m *monitor) checkInput(s *step) string {
	in := s.in
	if in.Gen != 0 {
		return m.checkConnInput(in)
	}
	switch in.Kind {
	case demux.InputAcquire:
		m.ledger.longest = max(m.ledger.longest, demux.Time(wholeSeconds(time.Duration(fromMillis(in.Lease)))))
		if a := m.callOf(in); a != nil {
			m.acquires[in.Op] = a
			a.reachedCore(in)
		}
	case demux.InputClose:
		m.beginShutdown(s)
	case demux.InputRelease:
		m.beginRelease(s, grantID{in.Key, in.Token})
	case demux.InputCancel:
		if m.releases[in.Op].promised {
			return "the release that Do makes is cancelled"
		}
	}
	return ""
}

// checkConnInput is checkInput for an input about a connection.
func (m *monitor) checkConnInput(in *demux.Input) string {
	c := m.conns[in.Gen]
	if c == nil {
		return "the core gets an input for a connection that has ended"
	}
	switch in.Kind {
	case demux.InputOpened:
		if c.opened {
			return "a connection opens twice"
		}
		c.opened, m.opened = true, true
	case demux.InputReceived:
		if !c.opened {
			return "the core gets bytes before their connection opens"
		}
		var areNext bool
		if c.unread, areNext = bytes.CutPrefix(c.unread, in.Data); !areNext && !c.closed {
			return "the core gets bytes that are not the next that Read returned"
		}
	case demux.InputWrote:
		if !c.writing {
			return "a write ends that the core did not ask for"
		}
		c.writing = false
	case demux.InputClosed:
		if c.writing {
			return "a connection ends without the result of its write"
		}
		delete(m.conns, in.Gen)
		c.ended = true
		m.checkNothingLost(c)
	}
	return ""
}

func (m *monitor) noteEffect(s *step, e *demux.Effect) {
	switch e.Kind {
	case demux.EffectDial:
		m.latest = &connState{}
		m.conns[e.Gen] = m.latest
	case demux.EffectClose:
		m.conns[e.Gen].closed = true
	case demux.EffectWrite:
		m.conns[e.Gen].writing = true
		for piece := range slices.Chunk(e.Data, m.pieceMax) {
			if len(m.writes) == writesMax {
				m.writes = slices.Delete(m.writes, 0, 1)
			}
			m.writes = append(m.writes, checksum(piece))
		}
	case demux.EffectComplete:
		if a := m.acquires[e.Op]; a != nil {
			m.endAcquire(s, a, e)
		}
		if r, ok := m.releases[e.Op]; ok {
			m.endRelease(s, r.grant, e)
		}
		delete(m.acquires, e.Op)
		delete(m.releases, e.Op)
	case demux.EffectEnded:
		m.endRelease(s, grantID{e.Key, e.Token}, e)
	}
}

// endAcquire records the core's result for a's latest attempt.
func (m *monitor) endAcquire(s *step, a *acquire, e *demux.Effect) {
	a.result = result{Effect: *e, at: time.Now(), contextDone: a.ctx.Err() != nil, closing: s.closing}
	if e.Outcome == demux.Granted {
		id := grantID{a.key, e.Token}
		m.granted[id], a.subject.Token = true, e.Token
		m.ledger.grant(s, id, e.Lease, a.method == clientDo || a.method == retryDo)
	}
}

// beginRelease records that a release reached the core.
func (m *monitor) beginRelease(s *step, id grantID) {
	if reply := m.ledger.replyTo(id); reply != nil {
		m.failRelease(id, "a release is sent again after its reply", reply.Outcome)
	}
	m.releases[s.in.Op] = release{id, s.in.Promised}
	for _, w := range m.watched {
		if w.grant == id && w.onRequest != nil {
			w.onRequest()
		}
	}

	// A shutdown that has stopped waiting refuses releases, and they do not change its result.
	isRefusal := func(e demux.Effect) bool { return e.Op == s.in.Op && e.Cause == demux.CauseClosed }
	if !slices.ContainsFunc(s.effects, isRefusal) {
		m.ledger.release(s, id)
		return
	}
	s.refused = s.in.Op
	if s.timerDue { // The shutdown may also have accepted the release, and stopped in the same step.
		m.ledger.lock(id).mayUntil = demux.Never
	}
}

// endRelease records the result of a release call, or the end of a release that has outlived a call.
func (m *monitor) endRelease(s *step, id grantID, e *demux.Effect) {
	for _, w := range m.watched {
		if w.grant == id {
			w.record(e)
		}
	}
	switch {
	case endsGrant(e.Outcome):
		delete(m.granted, id)
		m.ledger.answer(s, id, e)
	case e.GoesOn(), e.Kind == demux.EffectComplete && e.Op == s.refused:
	case e.Cause == demux.CauseFull:
		m.failRelease(id, "a release is refused for lack of capacity")
	default:
		m.dropRelease(s, id)
	}
}

// failRelease reports that the release of a grant broke a promise of the documentation.
func (m *monitor) failRelease(id grantID, problem string, details ...any) {
	grant := fmt.Sprintf("the grant is %q with token %d", id.key, id.token)
	failAbout(m.env, trace.Subject{Token: id.token}, problem, append(details, grant)...)
}

// endsGrant reports whether a release with outcome o got a reply.
func endsGrant(o demux.Outcome) bool { return o == demux.Released || o == demux.NotFound }

// writing checks that data reaching the transport matches a write the core requested.
func (m *monitor) writing(data []byte) {
	i := slices.Index(m.writes, checksum(data))
	if i < 0 {
		fail(m.env, adapter.PropertyIOLoop, "the transport gets a write that the core did not ask for")
		return
	}
	m.writes = slices.Delete(m.writes, i, i+1)
}

// read records data that the transport's Read returned for c.
func (m *monitor) read(c *connState, data []byte) {
	c.unread = append(c.unread, data...)
	m.checkNothingLost(c)
}

// checkNothingLost checks that everything read from a connection has reached the core by the time the connection ends.
// A connection that never opened may have been read by a TLS handshake that failed.
func (m *monitor) checkNothingLost(c *connState) {
	if c.ended && c.opened && !c.closed && len(c.unread) > 0 {
		fail(m.env, adapter.PropertyIOLoop, "bytes that Read returned never reach the core",
			fmt.Sprintf("%d bytes were left when the connection ended, and the core had not closed it", len(c.unread)))
	}
}

func checksum(data []byte) uint32 {
	h := fnv.New32a()
	h.Write(data)
	return h.Sum32()
}

// watch records the results of a grant's releases until stop is called.
func (m *monitor) watch(grant grantID) (w *watch, stop func()) {
	w = &watch{grant: grant}
	m.watched = append(m.watched, w)
	return w, func() { m.watched = slices.DeleteFunc(m.watched, func(other *watch) bool { return other == w }) }
}

// closed checks that no connections remain after Close returns. The argument identifies the call in failure reports.
func (m *monitor) closed(which closeCall) {
	if len(m.conns) > 0 || m.streamsBegun > m.streamsEnded {
		fail(m.env, adapter.PropertyCloseLeak, "Close returns before all connections have ended", which)
	}
}
