package coverage

import (
	"slices"

	"ticketing/model/fault"
	"ticketing/model/probe"
	"ticketing/model/trace"
	"ticketing/sim/internal/cluster"
)

// A faultListener is a [cluster.Listener] that counts faults, and the stages at which they hit requests.
type faultListener struct {
	counts  *probe.Counts
	callers int     // callers per client
	stages  []stage // the stage of each caller's request
	leader  int16   // the latest leader, or trace.None before the first

	conns [trace.MaxClients]connections
}

// A stage says how far a caller's request has progressed.
type stage uint8

const (
	stageNone      stage = iota
	stageUnsent          // queued in the client
	stageWriting         // handed to the transport
	stageSent            // accepted by the transport, but not yet committed
	stageQueued          // committed, and waiting for the lock
	stageGranted         // the grant is in flight
	stageReleasing       // a release is in flight
	numStages      = int(iota)
)

var stageNames = [numStages]string{"", "unsent", "writing", "sent", "queued", "granted", "releasing"}

// faultOf returns the fault that e is, if any.
func faultOf(e *trace.Event) (f fault.Fault, ok bool) {
	switch e.Kind {
	case trace.FaultInjected:
		return e.Fault, true
	case trace.NodeCrashed:
		return fault.NodeCrash, true
	case trace.ClientCrashed:
		return fault.ClientCrash, true
	case trace.ProcessPaused:
		return fault.Pause, true
	case trace.ClockJumped:
		return fault.ClockJump, true
	case trace.ReplyForged:
		return fault.ByzantineReply, true
	case trace.CancelCalled:
		return fault.Cancel, true
	case trace.CloseCalled:
		return fault.Close, true
	}
	return 0, false
}

// stageProbes has a probe for every stage from stageUnsent on, for the faults that can hit a request at any stage.
var stageProbes = func() (all [fault.Num][]probe.Probe) {
	for _, f := range []fault.Fault{
		fault.Stall, fault.StallWrote, fault.ShortWrite, fault.WriteError, fault.ZeroWindow, fault.Trickle, fault.Reset,
		fault.BlackHole, fault.HalfOpen, fault.CloseReset, fault.LeftOver, fault.Partition, fault.NemesisReset,
		fault.StepDown, fault.NodeCrash, fault.ClientCrash, fault.Pause, fault.ClockJump, fault.ByzantineReply,
		fault.Cancel, fault.Close,
	} {
		for _, stage := range stageNames[stageUnsent:] {
			all[f] = append(all[f], probe.New("stage/"+f.String()+"/"+stage))
		}
	}
	return all
}()

func (l *faultListener) Reset(p *cluster.Params) {
	n := p.Clients * p.Callers
	l.leader = trace.None
	l.callers = p.Callers
	l.stages = slices.Grow(l.stages[:0], n)[:n]
	clear(l.stages)
	for i := range l.conns {
		l.conns[i].reset()
	}
}

func (l *faultListener) Observe(e *trace.Event) {
	if f, ok := faultOf(e); ok {
		l.count(f, e.Client)
	}
	if e.Client != trace.None {
		l.conns[e.Client].observe(e, l.counts)
	}

	switch e.Kind {
	case trace.LeaderChanged:
		l.elected(e.Node)
	case trace.LockFreed:
		if !e.Released {
			l.counts.Hit(fault.LeaseExpiry.Probe())
		}
	case trace.ClientCrashed:
		clear(l.stages[int(e.Client)*l.callers:][:l.callers])
	case trace.AcquireCalled:
		l.move(e, stageNone, stageReleasing, stageUnsent)
	case trace.ReleaseCalled:
		l.move(e, stageNone, stageReleasing, stageReleasing)
	case trace.OutcomeReached:
		l.move(e, stageNone, stageReleasing, stageNone)
	case trace.FrameWritten:
		l.move(e, stageUnsent, stageQueued, stageWriting)
	case trace.FrameSent:
		l.move(e, stageWriting, stageWriting, stageSent)
	case trace.FrameUnsent:
		l.move(e, stageWriting, stageWriting, stageUnsent)
	case trace.AcquireQueued:
		l.move(e, stageUnsent, stageQueued, stageQueued)
	case trace.LockGranted:
		l.move(e, stageUnsent, stageQueued, stageGranted)
	}
}

func (l *faultListener) elected(node int16) {
	if node == trace.None {
		return
	}
	if l.leader != trace.None && l.leader != node {
		l.counts.Hit(fault.LeaderChange.Probe())
	}
	l.leader = node
}

// count counts a fault that affects one client, or all clients if client is trace.None.
func (l *faultListener) count(f fault.Fault, client int16) {
	if int(f) >= fault.NumNetwork { // The network counts its own.
		l.counts.Hit(f.Probe())
	}

	stages := l.stages
	if client != trace.None {
		stages = stages[int(client)*l.callers:][:l.callers]
	}
	for i, p := range stageProbes[f] {
		if slices.Contains(stages, stageUnsent+stage(i)) {
			l.counts.Hit(p)
		}
	}
}

// move sets the stage of the request that e refers to, if its current stage lies in [first, last].
func (l *faultListener) move(e *trace.Event, first, last, to stage) {
	client := e.Client
	if client == trace.None {
		client = e.Owner.Client
	}
	if client == trace.None || e.Op == 0 || e.Op == trace.CloseOp {
		return
	}

	k, _ := trace.CallerOf(e.Op)
	if s := &l.stages[int(client)*l.callers+min(k, l.callers-1)]; first <= *s && *s <= last {
		*s = to
	}
}
