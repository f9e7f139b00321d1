package sim

import (
	"slices"

	"ticketing/model/trace"
	"ticketing/sim/internal/cluster"
)

// faultCounts is a cluster.Listener. It counts faults, and how far the requests of the client were then.
type faultCounts struct {
	counts  map[string][numStages]uint64 // by name and stage; stageNone stands for all
	callers int                          // of each client
	now     []stage                      // by caller: how far its request is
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

// take returns the counts by name, and starts again with 0.
func (c *faultCounts) take() map[string]uint64 {
	all := map[string]uint64{}
	//lint:sorted the result is a map, too
	for name := range trace.FaultTexts {
		all[name] = c.counts[name][stageNone]
	}
	for _, name := range stagedFaults {
		for s, stage := range stageNames[1:] {
			all["stage/"+name+"/"+stage] = c.counts[name][s+1]
		}
	}
	clear(c.counts)
	return all
}

func (c *faultCounts) Reset(p *cluster.Params) {
	if c.counts == nil {
		c.counts = map[string][numStages]uint64{}
	}
	n := p.Clients * p.Callers
	c.callers, c.now = p.Callers, slices.Grow(c.now[:0], n)[:n]
	clear(c.now)
}

func (c *faultCounts) Observe(e *trace.Event) {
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
func (c *faultCounts) fault(name string, client int16) {
	counts, now := c.counts[name], c.now
	if client != trace.None {
		now = now[int(client)*c.callers:][:c.callers]
	}
	counts[stageNone]++
	for s := stageUnsent; int(s) < numStages; s++ {
		if slices.Contains(now, s) {
			counts[s]++
		}
	}
	c.counts[name] = counts
}

// move changes the stage of the operation that an event is about, if its stage is from least to most.
func (c *faultCounts) move(e *trace.Event, least, most, to stage) {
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
