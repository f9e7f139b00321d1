package timeline

import (
	"fmt"
	"math"
	"slices"
	"strconv"

	"ticketing/client/wire"
	"ticketing/model"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/internal/recorder"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/property"
	"ticketing/sim/tool/replay"
)

// Bare returns the timeline of a run whose events were not recorded. The header may be empty.
func Bare(h *trace.Header, res *sim.Result) *Timeline {
	r := NewRecorder(nil)
	r.header = *h
	return r.Timeline(res)
}

// A Recorder builds the timeline of one run. Run the simulation with [Recorder.Config], then call [Recorder.Timeline]
// once.
type Recorder struct {
	window
	lastStep int64 // events after this step are not recorded
	log      logWindow
	marks    plotter

	timeline   Timeline
	header     trace.Header
	now        trace.Time // time of the latest event
	step       int64      // step of the latest event
	positions  []int      // positions[n-1] is the index of event n in timeline.Events
	index      causeIndex
	lifecycles lifecycleIndex
	result     sim.Result
	injected   fault.Set // the faults seen in events; a run that is abandoned has no other record of them

	conns   map[connKey]int // indices into timeline.Connections
	keys    map[int16]bool  // the keys that occur in events
	replied map[int]bool    // commits and Byzantine faults whose reply has been written

	history *recorder.Recorder
	stamps  map[int]int // maps history sequence numbers to event numbers
}

// connKey identifies a connection in the trace.
type connKey struct {
	client      int16
	incarnation uint8
	conn        trace.ConnID
}

func connKeyOf(e *trace.Event) connKey { return connKey{e.Client, e.Incarnation, e.Conn} }

// NewRecorder returns an empty Recorder for a replay of f. It uses f, which may be nil, to predict the failing step.
// If f passes, the Recorder keeps only the last [StepsMax] steps.
func NewRecorder(f *replay.File) *Recorder {
	var w window
	if f != nil {
		w.failureStep, w.passes = f.Step, f.Verdict == sim.Pass
	}
	lastStep := int64(math.MaxInt64)
	if f != nil && property.OfHistory(f.Property) {
		lastStep = max(StepsMax, f.Step+StepsMax/8)
	}
	return &Recorder{
		window:     w,
		lastStep:   lastStep,
		marks:      plotter{began: trace.Never},
		stamps:     map[int]int{},
		history:    &recorder.Recorder{},
		index:      newCauseIndex(),
		lifecycles: newLifecycleIndex(),
		conns:      map[connKey]int{},
		keys:       map[int16]bool{},
		replied:    map[int]bool{},
	}
}

// Config returns a copy of base with callbacks that record the run. Any callbacks already in base are still called. The
// run stops at its first failure, which the timeline then explains.
func (r *Recorder) Config(base sim.Config) sim.Config {
	config := base
	config.FailFast = true
	config.Start = func(h *trace.Header) {
		r.header = *h
		r.history.Start(h)
		if base.Start != nil {
			base.Start(h)
		}
	}
	config.Event = func(e *trace.Event) {
		r.now, r.step = e.At, e.Step
		from := r.history.Stamps()
		r.history.Observe(e)
		r.marks.observe(e)
		if e.Fault != fault.None {
			r.injected[e.Fault] = true
		}
		// Count only the events that --trace prints. BytesInFlight just tells us which messages were still in flight at
		// the end of the run.
		if e.Kind != trace.BytesInFlight {
			r.timeline.Traced++
		}
		if e.Step <= r.lastStep {
			r.add(&stamped{Event: e.Clone(), from: from, to: r.history.Stamps()})
			r.limitLog(e)
		}
		if base.Event != nil {
			base.Event(e)
		}
	}
	return config
}

// Step returns the step of the latest event so far.
func (r *Recorder) Step() int64 { return r.step }

// Timeline builds the timeline of the recorded run. res is the run's result.
func (r *Recorder) Timeline(res *sim.Result) *Timeline {
	r.slide(StepsMax)
	r.trimLog()
	r.result = *res
	for i, needed := range r.neededEarlier() {
		e := r.earlier[i]
		_, known := r.conns[connKeyOf(&e.Event)]
		switch {
		case needed:
			r.observeStamped(e)
		case known && e.isArrival():
			r.trackArrival(&e.Event, r.connection(&e.Event))
		default:
			// Index omitted events too. If an omitted call reuses the ID of a call that we keep, its events must not be
			// attributed to that call.
			r.lifecycles.add(&e.Event)
		}
	}
	r.timeline.Events = slices.Grow(r.timeline.Events, len(r.recent)+1)
	for _, e := range r.recent {
		r.observeStamped(e)
	}

	t := &r.timeline
	violated, _ := property.Find(res.Property)
	t.Run = Run{
		Version:   formatVersion,
		Spec:      res.Spec,
		Verdict:   res.Verdict.String(),
		Property:  res.Property,
		Title:     res.Title(),
		Statement: violated.Statement,
		Rules:     violated.Rules,
		Step:      res.Step,
		At:        int64(res.At),
		Steps:     res.Steps,
		Hash:      res.Hash.String(),
		Nodes:     r.header.Nodes,
		Clients:   r.header.Clients,
		Callers:   r.header.Callers,

		Conditions:   r.header.Conditions,
		FixedOptions: res.Options,

		Summary:    res.Summary,
		Parameters: r.header.Parameters,
	}
	if res.ShrunkFrom != "" {
		t.Run.Origin = fmt.Sprintf("seed %d of %s", res.Seed, res.ShrunkFrom)
	} else if !scenario.IsScope(res.Scenario) {
		t.Run.Seed = strconv.FormatUint(res.Seed, 10)
	}
	if res.Steps > StepsMax && len(r.recent) > 0 {
		t.Run.Excerpt = &Excerpt{First: r.recent[0].Step, Last: r.recent[len(r.recent)-1].Step}
	}
	for i, key := range r.header.Keys {
		if r.keys[int16(i)] {
			t.Run.Locks = append(t.Run.Locks, lockName(int16(i), key))
		}
	}

	t.Keys = r.header.Keys
	t.Result = *res
	for f := range fault.All {
		t.Result.Injected[f] = res.Injected[f] || r.injected[f]
	}
	t.IsBare = len(t.Events) == 0
	if res.Verdict != sim.Pass {
		t.Run.Options = r.header.Options
		r.explain(res)
	}
	r.setBriefs()
	r.finishMessages(res.Crashed())
	r.markLog(res)
	r.markShown()
	return t
}

// neededEarlier reports which of the events in r.earlier are needed to explain the failure. To find out, it builds a
// temporary timeline from all buffered events and checks which ones the explanation uses.
func (r *Recorder) neededEarlier() []bool {
	if r.result.Verdict == sim.Pass || len(r.earlier) == 0 {
		return nil
	}
	whole := NewRecorder(nil)
	whole.header, whole.history, whole.now, whole.result = r.header, r.history, r.now, r.result
	whole.timeline.Events = make([]Event, 0, len(r.earlier)+len(r.recent)+1)
	for _, e := range slices.Concat(r.earlier, r.recent) {
		whole.observeStamped(e)
	}
	whole.explain(&r.result)

	needed := make([]bool, len(r.earlier))
	for i := range needed {
		e := &whole.timeline.Events[i]
		needed[i] = needed[i] || e.Causal
		// Keep the event that read the message too, or the message would appear to have been ignored.
		if e.Causal && e.Message > 0 {
			if read := whole.timeline.Messages[e.Message-1].Read; read > 0 && whole.positions[read-1] < len(needed) {
				needed[whole.positions[read-1]] = true
			}
		}
	}
	return needed
}

func (r *Recorder) observeStamped(e *stamped) {
	r.observe(e.Event)
	for seq := e.from + 1; seq <= e.to; seq++ {
		r.stamps[seq] = r.index.count
	}
}

// lockName returns the Run.Locks entry for a key.
func lockName(index int16, key string) Name {
	name := Name{Name: trace.KeyText(index), Full: key}
	if name.Name != key {
		name.Quoted = trace.Quote([]byte(key))
	}
	return name
}

// History returns the history of the run's operations. It must not be called until the run has ended. The history is
// incomplete if Config.EventsFrom was set.
func (r *Recorder) History() *model.History {
	r.history.Stop(r.now)
	return r.history.History()
}

// Detail renders an event by itself, without a number or causes.
func Detail(e *trace.Event) Event {
	return Event{Step: e.Step, At: int64(e.At), Kind: e.Kind.String(), Text: e.String(), Key: e.Key, raw: *e}
}

// observe appends a trace event to the timeline.
func (r *Recorder) observe(raw trace.Event) {
	e := &raw
	x := &r.index
	x.advance(e.Step)
	r.advanceRecent(e.At)
	c := r.connection(e)
	switch {
	case e.Kind == trace.ClientLogged:
		r.append(logLine(e))
		return
	case e.Kind == trace.BytesInFlight:
		c.stream(e.ToNode).inFlight = uint64(e.Size)
		return
	case e.Kind == trace.BytesArrived, e.Kind == trace.BytesReceived:
		r.trackArrival(e, c)
	case e.Kind == trace.FrameWritten && e.Frame == wire.OpRelease:
		// The same token can be released twice on one connection: once by a caller, and once by the client itself to
		// clean up an orphaned grant. Attribute the first frame to the client, which sends its own releases first (see
		// rule order in POLICY.md).
		if x.get(lastOrphan, e.Client, e.Token) > 0 && !slices.Contains(c.orphans, e.Token) {
			c.orphans = append(c.orphans, e.Token)
			e.Op = 0
		}
	}

	v := Detail(e)
	if e.IsDetail() && !r.matters(e, c) {
		if e.Kind == trace.ReplyRead {
			x.set(partialFrame, e.Client, uint64(e.Conn), 0)
		}
		r.append(v)
		return
	}

	x.count++
	v.N = x.count
	v.Connection = c.ID
	v.lifecycles = r.lifecycles.add(e)
	v.setFields(e)
	c.record(e.Kind, v.N)
	sent := 0
	if m := r.trackMessage(e, c, v.N); m != nil {
		v.Message = m.ID
		sent = m.Sent
	}
	v.Causes = normalize(x.causes(e, c, sent))
	x.record(e, c)
	r.append(v)

	r.keys[e.Key] = true
}

// matters reports whether the detail e on connection c is important enough in this run to become a numbered event.
func (r *Recorder) matters(e *trace.Event, c *Connection) bool {
	// The end of a message is numbered if its write is.
	endsReply := e.Kind == trace.ReplyRead && c.replies.messageAt[e.Offset] > 0
	endsRequest := (e.Kind == trace.RequestRead || e.Kind == trace.FrameUnsent) && c.requests.messageAt[e.Offset] > 0
	// A livelock may consist only of timers.
	inLivelock := e.Kind == trace.TimerFired && r.result.Property == property.Livelock
	return r.index.startsPartialFrame(e) || endsReply || endsRequest || inLivelock || mayExplain(e, &r.result)
}

// mayExplain reports whether the detail e may help to explain why the run failed.
func mayExplain(e *trace.Event, res *sim.Result) bool {
	if !res.Fails() || res.Step == 0 {
		return false
	}

	// Minor events can trigger client bugs too: a timer, a keep-alive, or the way bytes are split across reads.
	canMislead := e.Kind == trace.TimerFired || e.Kind == trace.ReplyRead || e.Kind == trace.FaultInjected
	inFailingStep := e.Step == res.Step
	switch f := res.Failure; {
	case f != nil && f.Event.Kind != trace.Nothing:
		isCited := sameEvent(e, &f.Event) || f.RelatedEvent != nil && sameEvent(e, f.RelatedEvent)
		isNear := inFailingStep || e.Step == f.Event.Step
		return e.Client == f.Event.Client && (isCited || canMislead && isNear)
	case property.OfHistory(res.Property):
		return inFailingStep && canMislead
	}
	return isDiffering(e, res.Failure) || inFailingStep && (canMislead || isInput(e) || e.Kind == trace.FrameSent)
}

// advanceRecent advances recentStart past events older than the client's slack (its maximum reaction time).
func (r *Recorder) advanceRecent(now trace.Time) {
	x := &r.index
	for x.recentStart < x.stepStart && r.event(x.recentStart).At <= int64(now-r.header.Traits.Slack) {
		x.recentStart++
	}
}

func (r *Recorder) append(v Event) {
	if v.N > 0 {
		r.positions = append(r.positions, len(r.timeline.Events))
	}
	r.timeline.Events = append(r.timeline.Events, v)
}

// event returns the event with number n.
func (r *Recorder) event(n int) *Event { return &r.timeline.Events[r.positions[n-1]] }

// connection returns the Connection on which e occurred, adding it to the timeline if necessary. If the event does not
// involve a connection, the result is a placeholder whose ID is 0.
func (r *Recorder) connection(e *trace.Event) *Connection {
	if e.Conn == 0 {
		return &Connection{}
	}
	t := &r.timeline
	key := connKeyOf(e)
	if _, ok := r.conns[key]; !ok {
		r.conns[key] = len(t.Connections)
		t.Connections = append(t.Connections, Connection{
			ID:          len(t.Connections) + 1,
			Client:      hostName(e.Client),
			Incarnation: int(e.Incarnation),
			Number:      fmt.Sprint(e.Conn),
		})
	}
	c := &t.Connections[r.conns[key]]
	if e.Kind == trace.DialStarted || e.Kind == trace.RequestRead || e.Kind == trace.ReplyWritten {
		c.Node = hostName(e.Node) // The node's reads and writes count too, because an excerpt may lack the dial.
	}
	return c
}

// record notes that event n, of the given kind, happened on c.
func (c *Connection) record(kind trace.Kind, n int) {
	switch kind {
	case trace.DialStarted:
		c.Dialled = n
	case trace.ConnOpened:
		c.Opened = n
	case trace.ConnClosed:
		c.Closed = n
	case trace.ConnEnded:
		c.Ended = n
	}
}

// setFields fills in v's JSON fields from the trace event e.
func (v *Event) setFields(e *trace.Event) {
	v.Client = hostName(clientOf(e))
	v.Node = hostName(e.Node)
	v.Lease = e.Lease
	v.Wait = e.Wait
	if e.Op != 0 && e.Op != trace.CloseOp {
		caller, _ := trace.CallerOf(e.Op)
		v.Caller = strconv.Itoa(caller)
		v.Operation = trace.PartText(e.Op)
	}
	if e.Key != trace.None {
		v.Lock = trace.KeyText(e.Key)
	}
	v.Owner = e.OwnerText()
	if e.Token != 0 {
		v.Token = strconv.FormatUint(e.Token, 10)
	}

	switch e.Kind {
	case trace.OutcomeReached:
		v.Outcome = e.Outcome.String()
		if e.Outcome == trace.NotSent {
			v.Reason = e.Cause.String()
		}
	case trace.ConnClosed:
		v.Reason = e.Reason
	case trace.ProcessResumed, trace.BytesLost: // consequences of a fault are displayed as faults
		v.Fault = v.Kind
	}
	if e.Fault != fault.None {
		v.Fault = e.Fault.String()
	}
}

// clientOf returns the client associated with e. Server commits identify the client only through the owner.
func clientOf(e *trace.Event) int16 {
	if e.Client == trace.None {
		return e.Owner.Client
	}
	return e.Client
}

// hostName returns the index of a client or node as a string, or "" for trace.None.
func hostName(n int16) string {
	if n == trace.None {
		return ""
	}
	return strconv.Itoa(int(n))
}
