package invariant

import (
	"encoding/binary"
	"slices"
	"time"

	"ticketing/model/trace"
	"ticketing/sim/clock"
)

// Server checks what the protocol assumes of the service: a-token, a-lease, a-final and a-line. It looks at no client.
//
// All spans are judged on the clock of the world. On a clock within the drift bound a span takes atLeast or more. A
// lease can start again under each leader, and then takes atMost or less. It need not end while there is no leader, or
// while the leader is paused.
type Server struct {
	finding
	driftPPM clock.Time
	lag      clock.Time // of the timers of all that can be due at one instant
	leader   int16
	paused   [trace.MaxNodes]bool
	due      clock.Time // when the first lease must have ended
	top      uint64     // the greatest token committed
	locks    []lock     // by key
	acquires []acquire
	releases []uint64 // tokens of which a node read an R, until the lock is free
}

type lock struct {
	held     bool
	token    uint64
	lease    uint32     // milliseconds
	earliest clock.Time // when the lease may end
	latest   clock.Time // when it must have ended
}

// acquire is what became of an owner.
type acquire struct {
	owner           trace.Owner
	lines           uint8 // that nodes read and did not execute yet
	denied, granted bool
	timeout         clock.Time // T may not come earlier
}

func (s *Server) Reset(p Config) {
	*s = Server{driftPPM: clock.Time(p.DriftPPM), leader: trace.None, due: clock.Never, top: p.FirstToken,
		locks: s.locks[:0], acquires: s.acquires[:0], releases: s.releases[:0]}
	// A lease and a full queue for each key, each with a timer of its own.
	s.lag = clock.Time(p.Keys*(1+p.QueueMax))*p.TimerLag + clock.Microsecond
	for range p.Keys {
		s.locks = append(s.locks, lock{})
	}
}

func (s *Server) Wants(kind trace.Kind) bool { return !kind.OfFrame() }

func (s *Server) Observe(e *trace.Event) {
	if e.At > s.due {
		s.leaseLeft(e, s.due)
	}
	switch e.Kind {
	case trace.RequestRead:
		s.read(e)
	case trace.LockGranted:
		s.grant(e, &s.locks[e.Key])
	case trace.LockFreed:
		s.free(e, &s.locks[e.Key])
	case trace.AcquireDenied:
		s.deny(e)
	case trace.GrantNotFound:
		if l := &s.locks[e.Key]; e.Node != s.leader {
			s.fail(e, Final, trace.LeaderChanged, "node %d leads", s.leader)
		} else if l.held && l.token == e.Token {
			s.fail(e, Final, trace.LockGranted, "token %s holds the lock", trace.NumberText(l.token))
		}
	case trace.LeaderChanged:
		s.leader = e.Node
		s.restart(e.At)
	case trace.ProcessPaused, trace.ProcessResumed:
		if e.Client == trace.None {
			s.paused[e.Node] = e.Kind == trace.ProcessPaused
			s.restart(e.At)
		}
	case trace.ClockJumped:
		for i := range s.acquires { // a-lease forbids that nodes jump, and leases that end early show it
			if e.Client == trace.None {
				s.acquires[i].timeout -= max(0, e.Jump)
			}
		}
	case trace.RunEnded:
		s.leaseLeft(e, clock.Never)
	}
}

// read takes a request that a node read.
func (s *Server) read(e *trace.Event) {
	switch {
	case e.Unfinished:
		s.fail(e, LineWhole, trace.FrameWritten, "that line was cut off")
	case e.Frame == 'A' && e.Owner.Client != trace.None:
		a := s.acquire(e.Owner)
		if timeout := e.At + s.atLeast(e.Wait); a.lines == 0 || timeout < a.timeout {
			a.timeout = timeout
		}
		a.lines++
	case e.Frame == 'R' && e.Key != trace.None:
		// A client that got a forged grant may release a token that is committed only later.
		l := &s.locks[e.Key]
		if (l.held && l.token == e.Token || e.Token > s.top) && !slices.Contains(s.releases, e.Token) {
			s.releases = append(s.releases, e.Token)
		}
	}
}

func (s *Server) grant(e *trace.Event, l *lock) {
	switch {
	case e.Node != s.leader:
		s.fail(e, LeaseEnds, trace.LeaderChanged, "node %d leads", s.leader)
	case e.Token <= s.top:
		s.fail(e, TokenGrows, trace.LockGranted, "token %s was committed before", trace.NumberText(s.top))
	case l.held:
		s.fail(e, LeaseEnds, trace.LockGranted, "token %s holds the lock", trace.NumberText(l.token))
	}
	if e.Owner.Client != trace.None {
		a := s.acquire(e.Owner)
		switch {
		case a.denied:
			s.fail(e, Final, trace.AcquireDenied, "T or B was sent for this owner")
		case a.lines == 0:
			s.fail(e, LineWhole, trace.RequestRead, "each acquire of this owner that a node read was executed before")
		default:
			a.lines--
			a.granted = true
		}
	}
	*l = lock{true, e.Token, e.Lease, e.At + s.atLeast(e.Lease), e.At + s.atMost(e.Lease)}
	s.top = max(s.top, e.Token)
	s.findDue()
}

// deny takes T or B.
func (s *Server) deny(e *trace.Event) {
	if e.Node != s.leader {
		s.fail(e, Final, trace.LeaderChanged, "node %d leads", s.leader)
	}
	if e.Owner.Client == trace.None {
		return
	}
	switch a := s.acquire(e.Owner); {
	case a.granted && a.lines == 0:
		s.fail(e, Final, trace.LockGranted, "the acquire was granted")
	case a.denied && a.lines == 0: // the same answer again
	case a.lines == 0:
		s.fail(e, LineWhole, trace.AcquireCalled, "no node read an acquire of this owner")
	case e.Frame == 'T' && e.At < a.timeout:
		s.fail(e, Final, trace.RequestRead, "the wait lasts another %v at the least", time.Duration(a.timeout-e.At))
	default:
		a.lines--
		a.denied = true
	}
}

// free takes the end of a hold, by a release or with its lease.
func (s *Server) free(e *trace.Event, l *lock) {
	switch {
	case !l.held || l.token != e.Token:
		s.fail(e, LeaseEnds, trace.LockFreed, "that token does not hold the lock")
	case e.Released && !slices.Contains(s.releases, e.Token):
		s.fail(e, LeaseEnds, trace.LockGranted, "no node read an R for it")
	case !e.Released && e.At < l.earliest:
		s.fail(e, LeaseEnds, trace.LockGranted, "a lease of %d ms lasts another %v at the least", l.lease,
			time.Duration(l.earliest-e.At))
	}
	s.releases = slices.DeleteFunc(s.releases, func(token uint64) bool { return token == e.Token })
	*l = lock{}
	s.findDue()
}

// restart lets every lease start again.
func (s *Server) restart(now clock.Time) {
	for i := range s.locks {
		if l := &s.locks[i]; l.held {
			l.latest = max(l.latest, now+s.atMost(l.lease))
		}
	}
	s.findDue()
}

func (s *Server) findDue() {
	s.due = clock.Never
	for i := range s.locks {
		if s.locks[i].held && s.leader != trace.None && !s.paused[s.leader] {
			s.due = min(s.due, s.locks[i].latest)
		}
	}
}

// leaseLeft takes an event before which the leases should have ended that must end by an instant.
func (s *Server) leaseLeft(e *trace.Event, by clock.Time) {
	for i := range s.locks {
		if l := &s.locks[i]; l.held && l.latest <= by {
			s.fail(e, LeaseEnds, trace.LockGranted, "token %s still holds lock %s, with a lease of %d ms",
				trace.NumberText(l.token), trace.KeyText(int16(i)), l.lease)
		}
	}
}

const million = 1_000_000

// atLeast is how long so many milliseconds take on the fastest clock.
func (s *Server) atLeast(ms uint32) clock.Time {
	return clock.Time(ms) * (million * million / (million + s.driftPPM))
}

// atMost is how long a lease lasts at most from the moment at which a leader starts to count it. A leader that restarts
// it on a slow clock, and allows for a fast one before it, is twice the drift late, and as much by its own clock.
func (s *Server) atMost(ms uint32) clock.Time {
	slow := million * million / (million - s.driftPPM)
	return clock.Time(ms)*((slow+1)*(million+2*s.driftPPM)/million+1) + s.lag
}

// acquire finds an owner. The latest ones are asked for most.
func (s *Server) acquire(owner trace.Owner) *acquire {
	for i := len(s.acquires) - 1; i >= 0; i-- {
		if s.acquires[i].owner == owner {
			return &s.acquires[i]
		}
	}
	s.acquires = append(s.acquires, acquire{owner: owner})
	return &s.acquires[len(s.acquires)-1]
}

func (s *Server) CopyFrom(src Monitor) {
	from := src.(*Server)
	locks, acquires, releases := s.locks, s.acquires, s.releases
	*s = *from
	s.locks = append(locks[:0], from.locks...)
	s.acquires = append(acquires[:0], from.acquires...)
	s.releases = append(releases[:0], from.releases...)
}

func (s *Server) AppendState(now clock.Time, dst []byte) []byte {
	dst = append(appendFlags(appendFlags(dst, s.failure != nil), s.paused[:]...), byte(s.leader))
	dst = binary.AppendUvarint(dst, s.top)
	for i := range s.locks {
		l := &s.locks[i]
		dst = appendFlags(dst, l.held)
		if l.held {
			dst = binary.AppendUvarint(binary.AppendUvarint(dst, l.token), uint64(l.lease))
			dst = appendAhead(appendAhead(dst, l.earliest, now), l.latest, now)
		}
	}
	dst = binary.AppendUvarint(dst, uint64(len(s.acquires)))
	for i := range s.acquires {
		a := &s.acquires[i]
		dst = appendFlags(append(dst, byte(a.owner.Client), a.lines), a.denied, a.granted)
		dst = appendAhead(binary.AppendUvarint(dst, a.owner.N), a.timeout, now)
	}
	dst = binary.AppendUvarint(dst, uint64(len(s.releases)))
	for _, token := range s.releases {
		dst = binary.AppendUvarint(dst, token)
	}
	return dst
}
