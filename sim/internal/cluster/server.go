package cluster

import (
	"ticketing/client/wire"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/choice"
	"ticketing/sim/clock"
	"ticketing/sim/server"
	"ticketing/sim/state"
)

// servers run the lock service: they connect its nodes to the simulated network, elect the leader, and make the
// decisions that the protocol leaves open. They implement server.Driver.
type servers struct {
	*env
	service   server.Server
	net       *network.Net
	clients   *clients
	byzantine *byzantine
	paused    *pause
	deaf      []bool   // by connection: the node ignores all input
	written   []uint64 // by connection: bytes that the node has sent
	line      []byte   // a buffer
}

func (s *servers) reset() {
	p, v := &s.p, &s.p.Server
	o := &v.Options
	o.Addrs, o.Credential, o.Text = s.addrs(), p.Core.Credential, "sent by the simulated service"
	o.Conns, o.Keys, o.WaitersMax = p.Net.Conns, len(p.Keys), len(p.Keys)*v.QueueMax
	o.WaitRestart, o.DriftPPM = p.Workload.WaitsMax, p.DriftPPM
	s.service.Reset(o)
	for i := range s.service.Nodes {
		s.service.Nodes[i].Clock = clock.NewLocal(0, s.clockRate(p.DriftPPM))
		s.net.SetListening(network.Host(i), true)
	}
	s.deaf = state.Resize(s.deaf, p.Net.Conns)
	clear(s.deaf)
	s.written = state.Resize(s.written, p.Net.Conns)
}

func (s *servers) handle(e *network.Event) {
	c := int32(e.Conn)
	switch e.Kind {
	case network.EventAccepted:
		s.accepted(c)
	case network.EventReceived:
		if s.log.trace != nil {
			s.beginOn(trace.BytesArrived, c).Size = len(e.Data)
			s.emitDetail()
		}
		if !s.deaf[c] {
			s.service.Receive(c, e.Data)
		}
	case network.EventClosed:
		s.service.Closed(c)
	}
}

func (s *servers) accepted(c int32) {
	s.service.Open(c)
	s.deaf[c], s.written[c] = false, 0
	switch {
	case s.fault(choice.Server, "service.close-on-accept", s.p.Server.CloseOnAcceptProb):
		s.service.Close(c)
	case s.fault(choice.Server, "service.ignore-input", s.p.Server.IgnoreInputProb):
		s.deaf[c] = true
	}
	s.noticeOnAccept(c)
}

// noticeOnAccept can make a node send L on a connection that it has just accepted.
func (s *servers) noticeOnAccept(c int32) {
	v := &s.service.Sessions[c]
	leader := s.service.Nodes[v.Node].KnownLeader
	if leader >= 0 && v.Open && !s.paused.node(v.Node) &&
		s.chance(choice.Server, "service.greeting", s.p.Server.GreetingProb) {
		s.line = wire.AppendNotice(s.line[:0], s.p.Core.Addrs[leader])
		s.Write(c, s.line)
	}
}

// work makes node n commit the oldest request that it holds, or step down if it does not lead.
func (s *servers) work(n int16) {
	switch {
	case s.service.Leader == n:
		if p, denied := s.service.CommitNext(s.queue.Now(), n); denied {
			s.queueDenied(n, p.Key, p.Owner, p.Lease, p.Reply)
		}
		s.armTimer()
	case !s.grantAsOldLeader(n):
		s.service.CommitNext(s.queue.Now(), n)
	}
	s.armNode(n)
}

func (s *servers) armNode(n int16) {
	if len(s.service.Nodes[n].Proposals) == 0 {
		s.queue.Clear(s.slot[nodeWork] + int(n))
		return
	}
	s.arm(s.slot[nodeWork]+int(n), s.p.Server.Work)
}

// armTimer arms the leader's timer for the first lease or wait that ends.
func (s *servers) armTimer() {
	at := s.service.Deadline()
	if at == clock.Never {
		s.queue.Clear(s.slot[serviceTimer])
		return
	}
	s.queue.Set(s.slot[serviceTimer], at, at+s.p.Server.TimerLag)
}

// expire ends one lease or one wait that is over. It is chosen which, so that all orders of one instant happen.
func (s *servers) expire() {
	now := s.queue.Now()
	if n := s.service.Expired(now); n > 0 {
		if v, wait := s.service.Expire(now, s.choose(choice.Server, "service.expire", n)); wait {
			s.queueDenied(s.service.Leader, v.Key, v.Owner, v.Lease, v.Reply)
		}
	}
	s.armTimer()
}

// begin is env.begin for what node n does.
func (s *servers) begin(kind trace.Kind, n int16) *trace.Event {
	e := s.env.begin(kind)
	e.Node = n
	return e
}

// beginOn begins an event of the node's end of connection c.
func (s *servers) beginOn(kind trace.Kind, c int32) *trace.Event {
	e := s.begin(kind, s.service.Sessions[c].Node)
	s.clients.dialers[c].name(e)
	return e
}

func (s *servers) Resolve(c int32, r *wire.Request) (key int32, owner server.Owner) {
	e := s.beginRequest(c, r)
	s.emit()
	return int32(e.Key), server.Owner(e.Owner)
}

func (s *servers) beginRequest(c int32, r *wire.Request) *trace.Event {
	e := s.beginOn(trace.RequestRead, c)
	e.Frame, e.Token, e.Wait, e.Lease, e.Offset = letters[r.Op], r.Token, r.Wait, r.Lease, s.service.Sessions[c].Read
	if r.Op != wire.OpHello {
		e.Key = s.keyOf(r.Key)
	}
	if r.Op == wire.OpAcquire {
		s.owners.describe(e, s.owners.intern(e.Client, r.Owner))
	}
	return e
}

func (s *servers) AppendKey(dst []byte, key int32) []byte { return append(dst, s.p.Keys[key]...) }

func (s *servers) AppendOwner(dst []byte, o server.Owner) []byte {
	return append(dst, s.owners.name(o.N)...)
}

func (s *servers) Decide(d server.Decision) bool {
	p := &s.p.Server
	switch d {
	case server.RefuseCredential:
		return s.fault(choice.Server, "service.refuse-credential", p.RefuseCredentialProb)
	case server.ExpireCredential:
		return s.fault(choice.Server, "service.expire-credential", p.ExpireCredentialProb)
	case server.HideLeader:
		return s.fault(choice.Server, "service.hide-leader", p.HideLeaderProb)
	case server.NoticeFirst:
		return s.chance(choice.Server, "service.notice", p.NoticeProb)
	case server.KeepSession:
		return s.choose(choice.Server, "service.keep-session", 2) != 0
	case server.CloseSilently:
		return true
	case server.RejectOverload:
		// This is a fault, and ends with the others: a client whose releases alone are more than a node holds would
		// never make progress.
		return !s.healed
	case server.TimeOutEarly:
		return s.violates(DenialTooEarly)
	case server.DenyHeldGrant:
		return s.violates(HeldGrantNotFound)
	case server.MisrouteReply:
		return !s.healed && s.fault(choice.Server, "byzantine.misrouted", p.Byzantine.Probability)
	}
	return false
}

func (s *servers) TokenGap() uint64 {
	return s.p.Server.TokenStep + uint64(s.choose(choice.Server, "service.token-gap", 1+s.p.Server.TokenGapMax))
}

func (s *servers) LeaseTime(_ uint64, lease clock.Time) clock.Time {
	if s.violates(LeaseNeverEnds) {
		return clock.Never
	}
	return lease
}

func (s *servers) Observe(e *server.Event) {
	switch e.Kind {
	case server.EventHello:
		if !s.healed && s.chance(choice.Server, "byzantine.after-hello", s.p.Server.Byzantine.AfterHelloProb) {
			s.byzantine.sendUnsolicited(e.Conn)
		}
	case server.EventMalformed:
		s.beginOn(trace.MalformedRead, e.Conn).Data = s.redact(e.Data)
		s.emit()
	case server.EventProposed:
		if len(s.service.Nodes[e.Node].Proposals) == 1 {
			s.armNode(e.Node)
		}
	case server.EventSteppedDown:
		s.begin(trace.NodeSteppedDown, e.Node)
		s.emit()
		s.armNode(e.Node)
	case server.EventUnfinished:
		s.executeUnfinished(e.Conn, e.Data)
	case server.EventClosed:
		if s.p.Server.QueueDies && e.Node == s.service.Leader {
			s.armTimer()
		}
	default:
		s.committed(e)
	}
}

func (s *servers) committed(e *server.Event) {
	v := s.begin(trace.Nothing, e.Node)
	v.Key, v.Token = int16(e.Key), e.Token
	switch e.Kind {
	case server.EventQueued:
		v.Kind = trace.AcquireQueued
		s.owners.describe(v, s.owners.find(e.Owner.N))
	case server.EventGranted:
		v.Kind, v.Lease = trace.LockGranted, e.Lease
		s.owners.describe(v, s.owners.find(e.Owner.N))
	case server.EventDenied:
		v.Kind, v.Frame = trace.AcquireDenied, letters[e.Op]
		s.owners.describe(v, s.owners.find(e.Owner.N))
	case server.EventFreed:
		v.Kind, v.Released = trace.LockFreed, e.Released
	case server.EventNotFound:
		v.Kind = trace.GrantNotFound
	default:
		return
	}
	s.emit()
}

func (s *servers) Reply(c int32, frame []byte) {
	switch {
	case s.fault(choice.Server, "service.drop-reply", s.p.Server.DropReplyProb):
		s.service.Close(c)
	case s.healed || !s.chance(choice.Server, "service.byzantine", s.p.Server.Byzantine.Probability):
		s.Write(c, frame)
	default:
		s.byzantine.reply(c, frame)
	}
}

func (s *servers) Write(c int32, frame []byte) {
	e := s.beginOn(trace.BytesWritten, c)
	e.Data, e.Offset = frame, s.written[c]
	s.emit()
	if s.log.trace != nil {
		s.traceReplies(c, frame)
	}
	s.written[c] += uint64(len(frame))
	s.net.Write(&s.queue, s.src, network.Conn(c), network.Acceptor, frame)
}

func (s *servers) Close(c int32) { s.net.Close(&s.queue, s.src, network.Conn(c), network.Acceptor) }
