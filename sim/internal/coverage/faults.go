package coverage

import (
	"maps"
	"slices"
	"strings"

	"ticketing/model/probe"
	"ticketing/model/trace"
	"ticketing/sim/internal/cluster"
)

// faultListener is a cluster.Listener. It counts faults, and how far the requests of the client were then.
type faultListener struct {
	counts  *probe.Counts
	callers int     // of each client
	now     []stage // by caller: how far its request is
}

type stage uint8

const (
	stageNone      stage = iota
	stageUnsent          // in the client
	stageWriting         // handed to the transport
	stageSent            // accepted by it; not committed yet
	stageQueued          // committed, and waiting for the lock
	stageGranted         // the reply is under way
	stageReleasing       // a release is under way
	numStages      = int(iota)
)

var stageNames = [numStages]string{"", "unsent", "writing", "sent", "queued", "granted", "releasing"}

// faultKinds are the kinds of events that are faults themselves. All other faults are of the kind FaultInjected.
var faultKinds = [trace.NumKinds]string{trace.NodeCrashed: "node-crash", trace.ClientCrashed: "client-crash",
	trace.ProcessPaused: "pause", trace.ClockJumped: "clock-jump", trace.ReplyForged: "byzantine-reply",
	trace.CancelCalled: "cancel", trace.CloseCalled: "close"}

// stagedFaults can happen at every stage of a request. They are counted by stage.
var stagedFaults = [...]string{"net.stall", "net.stall-wrote", "net.short-write", "net.write-error", "net.zero-window",
	"net.trickle", "net.reset", "net.black-hole", "net.half-open", "net.close-reset", "net.left-over", "nemesis.block",
	"nemesis.reset", "nemesis.step-down", "node-crash", "client-crash", "pause", "clock-jump", "byzantine-reply",
	"cancel", "close"}

// The probes by name of the fault: of the fault itself, and of the fault at each stage from stageUnsent on.
var faultProbes, stageProbes = registerFaults()

func registerFaults() (map[string]probe.Probe, map[string][]probe.Probe) {
	faults := map[string]probe.Probe{}
	for _, name := range slices.Sorted(maps.Keys(trace.FaultTexts)) {
		if !strings.HasPrefix(name, "net.") { // the network counts its own faults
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

func (c *faultListener) Reset(p *cluster.Params) {
	n := p.Clients * p.Callers
	c.callers, c.now = p.Callers, slices.Grow(c.now[:0], n)[:n]
	clear(c.now)
}

func (c *faultListener) Observe(e *trace.Event) {
	if name := faultKinds[e.Kind]; name != "" {
		c.fault(name, e.Client)
	} else if e.Fault != "" {
		c.fault(e.Fault, e.Client)
	}
	switch e.Kind {
	case trace.ClientCrashed:
		clear(c.now[int(e.Client)*c.callers:][:c.callers])
	case trace.AcquireCalled:
		c.move(e, stageNone, stageReleasing, stageUnsent)
	case trace.ReleaseCalled:
		c.move(e, stageNone, stageReleasing, stageReleasing)
	case trace.OutcomeReached:
		c.move(e, stageNone, stageReleasing, stageNone)
	case trace.FrameWritten:
		c.move(e, stageUnsent, stageQueued, stageWriting)
	case trace.FrameSent:
		c.move(e, stageWriting, stageWriting, stageSent)
	case trace.FrameUnsent:
		c.move(e, stageWriting, stageWriting, stageUnsent)
	case trace.AcquireQueued:
		c.move(e, stageUnsent, stageQueued, stageQueued)
	case trace.LockGranted:
		c.move(e, stageUnsent, stageQueued, stageGranted)
	}
}

// fault counts a fault that concerns a client, or all.
func (c *faultListener) fault(name string, client int16) {
	if p, ok := faultProbes[name]; ok {
		c.counts.Hit(p)
	}

	now := c.now
	if client != trace.None {
		now = now[int(client)*c.callers:][:c.callers]
	}
	for i, p := range stageProbes[name] {
		if slices.Contains(now, stageUnsent+stage(i)) {
			c.counts.Hit(p)
		}
	}
}

// move changes the stage of the operation that an event is about, if its stage is from least to most.
func (c *faultListener) move(e *trace.Event, least, most, to stage) {
	client := e.Client
	if client == trace.None {
		client = e.Owner.Client
	}
	if client == trace.None || e.Op == 0 || e.Op == trace.CloseOp {
		return
	}
	k, _ := trace.CallerOf(e.Op)
	if now := &c.now[int(client)*c.callers+min(k, c.callers-1)]; *now >= least && *now <= most {
		*now = to
	}
}
