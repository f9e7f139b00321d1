package coverage

import (
	"slices"

	"ticketing/model/fault"
	"ticketing/model/probe"
	"ticketing/model/trace"
)

// A faultListener is a [cluster.Listener] that counts the stages at which faults hit requests.
type faultListener struct {
	counts  *probe.Counts
	callers int     // callers per client
	stages  []stage // the stage of each caller's request
}

// A stage describes how far a caller's request has progressed.
type stage uint8

const (
	stageNone      stage = iota
	stageUnsent          // queued in the client
	stageWriting         // handed to the transport
	stageSent            // accepted by the transport, but not yet committed
	stageQueued          // committed and waiting for the lock
	stageGranted         // the grant is in flight
	stageReleasing       // a release is in flight
	numStages      = int(iota)
)

var stageNames = [numStages]string{"", "unsent", "writing", "sent", "queued", "granted", "releasing"}

// stageProbes returns one probe per stage, starting with stageUnsent.
func stageProbes(name string) (probes []probe.Probe) {
	for _, stage := range stageNames[stageUnsent:] {
		probes = append(probes, probe.New("stage/"+name+"/"+stage))
	}
	return probes
}

// Probes for events that can affect a request at any stage.
var (
	forgeryProbes = stageProbes("byzantine-reply")
	closeProbes   = stageProbes("close")
	faultProbes   = func() (all [fault.Num][]probe.Probe) {
		for _, f := range []fault.Fault{
			fault.Stall, fault.StallWrote, fault.ShortWrite, fault.WriteError, fault.ZeroWindow, fault.Trickle,
			fault.Reset, fault.BlackHole, fault.HalfOpen, fault.CloseReset, fault.LeftOver, fault.Partition,
			fault.NemesisReset, fault.StepDown, fault.NodeCrash, fault.ClientCrash, fault.PauseNode,
			fault.PauseClient, fault.ClockJump, fault.Cancel,
		} {
			all[f] = stageProbes(f.String())
		}
		return all
	}()
)

func (l *faultListener) Start(run *trace.Header) {
	n := run.Clients * run.Callers
	l.callers = run.Callers
	l.stages = slices.Grow(l.stages[:0], n)[:n]
	clear(l.stages)
}

func (l *faultListener) Observe(e *trace.Event) {
	if e.Fault != fault.None {
		l.hitStages(faultProbes[e.Fault], e.Client)
	}

	switch e.Kind {
	case trace.ReplyForged:
		l.hitStages(forgeryProbes, e.Client)
	case trace.CloseCalled:
		l.hitStages(closeProbes, e.Client)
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

// hitStages hits the probe for each request's current stage. It considers only the given client's requests, or all
// requests if client is trace.None.
func (l *faultListener) hitStages(probes []probe.Probe, client int16) {
	stages := l.stages
	if client != trace.None {
		stages = stages[int(client)*l.callers:][:l.callers]
	}
	for i, p := range probes {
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
