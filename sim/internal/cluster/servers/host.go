package servers

import (
	"ticketing/model/fault"
	"ticketing/model/probe"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/engine/server"
	"ticketing/sim/internal/cluster/env"
)

// host implements server.Host, through which the state machine sends frames, reports events and asks for decisions. Its
// other methods are in the files of the faults and frames that they handle.
type host struct{ *Servers }

// This probe counts grants made while the server's Regrant option is on. With that option, the server answers a
// duplicate acquire by repeating the grant. A probe for the repeats themselves would never be hit, because a correct
// client never resends an acquire (rule no-resend).
var probeRegranting = probe.New("server.regranting")

// AppendKey appends the key with the given index to dst. The server knows keys only by index but needs the text for
// its replies.
func (s host) AppendKey(dst []byte, key int32) []byte { return append(dst, s.p.Keys[key]...) }

// Decide tells the server whether to take the optional action d. Most actions are faults, injected at their configured
// rates. The rest are choices the protocol leaves up to the server.
func (s host) Decide(d server.Decision) bool {
	switch d {
	case server.RefuseSecret:
		return s.env.MaybeInject(fault.RefuseSecret, env.NoTarget)
	case server.ExpireSecret:
		return s.env.MaybeInject(fault.ExpireSecret, env.NoTarget)
	case server.HangUp:
		return s.env.MaybeInject(fault.HangUp, env.NoTarget)
	case server.HideLeader:
		return s.env.MaybeInject(fault.HideLeader, env.NoTarget)
	case server.NoticeFirst: // Send a leader notice (L) before a redirect (M).
		return s.env.MaybeInject(fault.Notice, env.NoTarget)
	case server.KeepSession: // When stepping down, keep the connection open and do not redirect the client yet.
		return s.env.Choose("server.keep-session", 2) != 0
	case server.KeepRedirected: // Keep the connection open after a redirect (M). The model checker skips this choice.
		return !s.p.IsScope() && s.env.Choose("server.keep-redirected", 2) != 0
	case server.CloseSilently:
		// Decide whether to close the connection without replying. This comes up after a malformed frame, and on wire
		// 0.4 also when a leader steps down. Wire 0.3 nodes always close silently, and wire 0.4 nodes do so a quarter
		// of the time.
		return !s.p.Server.Wire04 || s.env.Choose("server.close-silently", 4) == 3
	case server.AnswerBusy:
		return s.busy
	case server.RejectOverload:
		return s.env.MaybeInject(fault.Overloaded, env.NoTarget)
	case server.TimeOutEarly:
		return s.env.MaybeInject(fault.DenialTooEarly, env.NoTarget)
	case server.DenyHeldGrant:
		return s.env.MaybeInject(fault.HeldGrantNotFound, env.NoTarget)
	case server.MisrouteReply:
		return s.env.MaybeInject(fault.ByzantineMisrouted, env.NoTarget)
	}
	return false
}

// TokenGap returns how many tokens the server should skip before a grant. The TokenFromBackup fault can rewind the
// counter instead.
func (s host) TokenGap() uint64 {
	if lost := s.drawLostTokens(); lost > 0 {
		return -lost // The server adds the gap modulo 2^64, so this subtracts.
	}
	return s.p.Server.TokenStep + uint64(s.env.Choose("server.token-gap", 1+s.p.Server.TokenGapMax))
}

// Observe is called for every server event. It translates the event for the trace, schedules any follow-up work, and
// may inject related faults.
func (s host) Observe(e *server.Event) {
	switch e.Kind {
	case server.EventAuthenticated:
		if s.p.Server.Wire04 { // On wire 0.3, the greeting is sent earlier, right after the challenge.
			s.maybeGreet(e.Conn)
		}
		if s.env.Draws(fault.ByzantineAfterDigest) {
			s.forger.SendUnsolicited(e.Conn, fault.ByzantineAfterDigest)
		}
	case server.EventRefused:
		// The wrong secret is configured at startup, but report the fault here, where it takes effect.
		if s.env.SecretOf(int(s.env.DialerOf(network.Conn(e.Conn)).Client)) != s.p.Secret() {
			s.env.InjectAt(fault.WrongSecret, s.AtConn(e.Conn))
		}
	case server.EventMalformed:
		s.BeginOn(trace.MalformedRead, e.Conn).Offset = s.server.Sessions[e.Conn].Read
		s.env.Emit()
	case server.EventProposed:
		if len(s.server.Nodes[e.Node].Proposals) == 1 { // If there were earlier proposals, work is already scheduled.
			s.armNode(e.Node)
		}
	case server.EventSteppedDown:
		s.begin(trace.NodeSteppedDown, e.Node)
		s.env.Emit()
		s.armNode(e.Node)
	case server.EventGranted:
		s.noteGrant(e)
		s.emitLockEvent(e)
	case server.EventUnfinished: // The connection ended in the middle of a request.
		s.maybeExecuteUnfinished(e.Conn, e.Data)
	case server.EventClosed:
		s.cancelChallenge(e.Conn)
		s.dropDelayed(e.Conn)
		if s.p.Server.QueueDies && e.Node == s.server.Leader {
			// Rearm the timer, which may have been set for a waiter that was dropped along with the connection.
			s.armTimer()
		}
	default:
		s.emitLockEvent(e)
	}
}

// emitLockEvent adds a server event to the trace if it concerns a lock, for example when an acquire is queued, granted
// or denied. Other events are ignored.
func (s *Servers) emitLockEvent(e *server.Event) {
	event := s.begin(trace.Nothing, e.Node)
	event.Key = int16(e.Key)
	event.Token = e.Token
	switch e.Kind {
	case server.EventQueued:
		event.Kind = trace.AcquireQueued
		s.env.Frames.DescribeAcquire(event, e.Owner)
	case server.EventGranted:
		event.Kind = trace.LockGranted
		event.Lease = e.Lease
		s.env.Frames.DescribeAcquire(event, e.Owner)
		s.env.HitIf(s.p.Server.Regrant, probeRegranting)
	case server.EventRegranted:
		event.Kind = trace.AcquireRegranted
		s.env.Frames.DescribeAcquire(event, e.Owner)
	case server.EventDenied:
		event.Kind = trace.AcquireDenied
		event.Frame = e.Op
		s.env.Frames.DescribeAcquire(event, e.Owner)
	case server.EventFreed:
		event.Kind = trace.LockFreed
		event.Released = e.Released
	case server.EventNotFound:
		event.Kind = trace.GrantNotFound
	default:
		return
	}
	s.env.Emit()
}
