package coverage

import (
	"maps"
	"slices"
	"strings"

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

// faultKinds names the kinds of event that are faults in themselves. Other faults have their name in Event.Fault.
var faultKinds = [trace.NumKinds]string{
	trace.NodeCrashed:   "node-crash",
	trace.ClientCrashed: "client-crash",
	trace.ProcessPaused: "pause",
	trace.ClockJumped:   "clock-jump",
	trace.ReplyForged:   "byzantine-reply",
	trace.CancelCalled:  "cancel",
	trace.CloseCalled:   "close",
}

// stagedFaults lists the faults that can hit a request at any stage. Each has one probe for every stage.
var stagedFaults = [...]string{"net.stall", "net.stall-wrote", "net.short-write", "net.write-error", "net.zero-window",
	"net.trickle", "net.reset", "net.black-hole", "net.half-open", "net.close-reset", "net.left-over",
	"nemesis.partition", "nemesis.reset", "nemesis.step-down", "node-crash", "client-crash", "pause", "clock-jump",
	"byzantine-reply", "cancel", "close"}

// The probes of faults that are not injected directly.
var (
	// LeaderChange counts the elections that a node other than the previous leader wins.
	LeaderChange = probe.New("leader-change")
	// LeaseExpiry counts the grants that end without a release.
	LeaseExpiry = probe.New("lease-expiry")
)

// Both maps are keyed by the name of a fault. The probes in stageProbes start with that of stageUnsent.
var faultProbes, stageProbes = registerFaults()

func registerFaults() (map[string]probe.Probe, map[string][]probe.Probe) {
	faults := map[string]probe.Probe{}
	for _, name := range slices.Sorted(maps.Keys(trace.FaultTexts)) {
		if !strings.HasPrefix(name, "net.") { // the network counts its own faults
			faults[name] = probe.New(name)
		}
	}
	for _, name := range faultKinds {
		if name != "" {
			faults[name] = probe.New(name)
		}
	}

	stages := map[string][]probe.Probe{}
	for _, name := range stagedFaults {
		for _, stage := range stageNames[stageUnsent:] {
			stages[name] = append(stages[name], probe.New("stage/"+name+"/"+stage))
		}
	}
	return faults, stages
}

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
	if name := faultKinds[e.Kind]; name != "" {
		l.fault(name, e.Client)
	} else if e.Fault != "" {
		l.fault(e.Fault, e.Client)
	}
	if e.Client != trace.None {
		l.conns[e.Client].observe(e, l.counts)
	}

	switch e.Kind {
	case trace.LeaderChanged:
		l.elected(e.Node)
	case trace.LockFreed:
		if !e.Released {
			l.counts.Hit(LeaseExpiry)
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
		l.counts.Hit(LeaderChange)
	}
	l.leader = node
}

// fault counts a fault that affects one client, or all clients if client is trace.None.
func (l *faultListener) fault(name string, client int16) {
	if p, ok := faultProbes[name]; ok {
		l.counts.Hit(p)
	}

	stages := l.stages
	if client != trace.None {
		stages = stages[int(client)*l.callers:][:l.callers]
	}
	for i, p := range stageProbes[name] {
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
