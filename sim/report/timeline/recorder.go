package timeline

import (
	"math"
	"slices"
	"strconv"

	"ticketing/client/wire"
	"ticketing/model"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/property"
	"ticketing/sim/replay"
)

// Of replays a file and returns the timeline of that run, even if the run departs from the recorded draws.
func Of(runner replay.Runner, f *replay.File) *Timeline {
	r := NewRecorder(f)
	_, res, _ := f.Replay(runner, r.Config(sim.Config{}))
	return r.Timeline(&res)
}

// StepsMax is the most steps that a timeline has. Of a longer run it has those up to the failure, or else the last.
const StepsMax = 4000

// A Recorder builds the timeline of one run. Run the simulation with [Recorder.Config], then call [Recorder.Timeline]
// once.
type Recorder struct {
	recent   []stamped // the events of at least the latest StepsMax steps
	lastStep int64     // later events are left out

	timeline  Timeline
	header    trace.Header
	now       trace.Time // time of the latest event
	positions []int      // positions[n-1] is the index of event n in timeline.Events
	index     causeIndex
	livelock  bool

	conns   map[connKey]int // indices into timeline.Connections
	keys    map[int16]bool  // the keys that occur in events
	replied map[int]bool    // commits and Byzantine faults whose reply has been written

	history cluster.Recorder
	stamps  map[int]int // the number of the event that has a sequence number in the history
}

// stamped is an event, with the calls and returns that it adds to the history.
type stamped struct {
	trace.Event
	from, to int // sequence numbers, from excluded
}

// connKey identifies a connection in the trace.
type connKey struct {
	client      int16
	incarnation uint8
	conn        trace.ConnID
}

// NewRecorder returns an empty Recorder for a replay of f, which says where to expect the failure. f may be nil.
func NewRecorder(f *replay.File) *Recorder {
	lastStep := int64(math.MaxInt64)
	if f != nil && OfHistory(f.Property) {
		lastStep = max(StepsMax, f.Step+StepsMax/8)
	}
	return &Recorder{
		lastStep: lastStep,
		stamps:   map[int]int{},
		index:    causeIndex{stepStart: 1, recentStart: 1, latest: map[subject]int{}, ids: map[subject]uint64{}},
		conns:    map[connKey]int{},
		keys:     map[int16]bool{},
		replied:  map[int]bool{},
	}
}

// Config returns base with callbacks that record the run. The callbacks of base are still called. The run ends at
// its first failure, which is the one that the timeline explains.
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
		r.now = e.At
		from := r.history.Stamps()
		r.history.Observe(e)
		if e.Step <= r.lastStep {
			r.recent = append(r.recent, stamped{Event: e.Clone(), from: from, to: r.history.Stamps()})
			r.forget(2 * StepsMax) // not every time, because that moves the rest
		}
		if base.Event != nil {
			base.Event(e)
		}
	}
	return config
}

// forget keeps the events of only the latest StepsMax steps, if there are those of more than limit.
func (r *Recorder) forget(limit int64) {
	if last := len(r.recent) - 1; last > 0 && r.recent[last].Step-r.recent[0].Step > limit {
		first := r.recent[last].Step - StepsMax
		r.recent = slices.DeleteFunc(r.recent, func(e stamped) bool { return e.Step < first })
	}
}

// Timeline returns the timeline of the recorded run, which has the given result.
func (r *Recorder) Timeline(res *sim.Result) *Timeline {
	r.forget(StepsMax)
	r.livelock = res.Property == property.Livelock
	for _, e := range r.recent {
		r.observe(e.Event)
		for seq := e.from + 1; seq <= e.to; seq++ {
			r.stamps[seq] = r.index.count
		}
	}

	t := &r.timeline
	violated, _ := property.Find(res.Property)
	t.Run = Run{
		Version:   formatVersion,
		Spec:      res.Spec,
		Verdict:   res.Verdict.String(),
		Property:  res.Property,
		Title:     violated.Title,
		Statement: violated.Statement,
		Rules:     violated.Rules,
		Step:      res.Step,
		At:        int64(res.At),
		Steps:     res.Steps,
		Hash:      res.Hash.String(),
		Nodes:     r.header.Nodes,
		Clients:   r.header.Clients,
		Callers:   r.header.Callers,
		Locks:     []Name{},
		Legend:    t.Run.Legend,

		Summary:    res.Summary,
		Parameters: r.header.Parameters,
	}
	if !scenario.IsScope(res.Scenario) {
		t.Run.Seed = strconv.FormatUint(res.Seed, 10)
	}
	if res.Steps > StepsMax && len(r.recent) > 0 {
		t.Run.Excerpt = &Excerpt{First: r.recent[0].Step, Last: r.recent[len(r.recent)-1].Step}
	}
	for i, key := range r.header.Keys {
		if r.keys[int16(i)] {
			t.Run.Locks = append(t.Run.Locks, Name{Name: trace.KeyText(int16(i)), Full: key})
		}
	}

	if res.Verdict != sim.Pass {
		r.explain(res)
	}
	for n := 1; n <= r.index.count; n++ {
		e := r.event(n)
		e.Brief = e.raw.Brief(r.header.Clients)
	}
	r.finishMessages(res.Crashed())
	r.markCausal()
	return t
}

// History returns the calls and returns of the recorded run, which must be over. It is complete only if
// the Config had no EventsFrom.
func (r *Recorder) History() *model.History {
	r.history.Stop(r.now)
	return r.history.History()
}

// Detail renders an event by itself, without a number or causes.
func Detail(e *trace.Event) Event {
	return Event{Step: e.Step, At: int64(e.At), Kind: e.Kind.String(), Text: e.String()}
}

// observe appends an event of the trace to the timeline.
func (r *Recorder) observe(raw trace.Event) {
	e := &raw
	x := &r.index
	x.advance(e.Step)
	r.advanceRecent(e.At)
	c := r.connection(e)
	switch {
	case e.Kind == trace.BytesInFlight:
		c.stream(e.ToNode).inFlight = uint64(e.Size)
		return
	case e.Kind == trace.BytesArrived:
		r.deliver(&c.requests, e.Offset+uint64(e.Size), Ignored)
	case e.Kind == trace.BytesReceived && c.Closed > 0:
		r.deliver(&c.replies, e.Offset+uint64(len(e.Data)), Late)
	case e.Kind == trace.BytesReceived:
		r.deliver(&c.replies, e.Offset+uint64(len(e.Data)), Ignored)
	case e.Kind == trace.FrameWritten && e.Frame == wire.OpRelease:
		// If both the client and a caller release a token on one connection, the client goes first (rule order).
		if x.get(lastOrphan, e.Client, e.Token) > 0 && !slices.Contains(c.orphans, e.Token) {
			c.orphans = append(c.orphans, e.Token)
			e.Op = 0
		}
	}

	v := Detail(e)
	v.raw = raw
	repeats := r.livelock && e.Kind == trace.TimerFired // it may be all that happens
	if e.IsDetail() && !x.startsPartialFrame(e) && !repeats {
		if e.Kind == trace.ReplyRead {
			x.set(partialFrame, e.Client, uint64(e.Conn), 0)
		}
		r.append(v)
		return
	}

	x.count++
	v.N = x.count
	v.Connection = c.ID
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
	if !e.LeaderCheck {
		r.addToLegend(trace.NumberText(e.Token), strconv.FormatUint(e.Token, 10))
	}
	r.addToLegend(trace.NumberText(e.Owner.N), strconv.FormatUint(e.Owner.N, 10))
	r.addToLegend(trace.NumberText(uint64(e.Conn)), strconv.FormatUint(uint64(e.Conn), 10))
	if e.Frame != wire.OpNone {
		r.addToLegend(trace.Shorten(string(e.Word)), string(e.Word))
	}
}

// advanceRecent moves the start of the recent events past those that are older than the client's slack.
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

func (r *Recorder) addToLegend(short, full string) {
	run := &r.timeline.Run
	if name := (Name{Name: short, Full: full}); short != full && !slices.Contains(run.Legend, name) {
		run.Legend = append(run.Legend, name)
	}
}

// connection returns the connection of e, adding it if it is new. If e has none, it returns a placeholder with ID 0.
func (r *Recorder) connection(e *trace.Event) *Connection {
	if e.Conn == 0 {
		return &Connection{}
	}
	t := &r.timeline
	key := connKey{e.Client, e.Incarnation, e.Conn}
	if _, ok := r.conns[key]; !ok {
		r.conns[key] = len(t.Connections)
		t.Connections = append(t.Connections, Connection{
			ID:          len(t.Connections) + 1,
			Client:      hostName(e.Client),
			Incarnation: int(e.Incarnation),
			Number:      trace.NumberText(uint64(e.Conn)),
		})
	}
	c := &t.Connections[r.conns[key]]
	if e.Kind == trace.DialStarted || e.Kind == trace.RequestRead || e.Kind == trace.ReplyWritten {
		c.Node = hostName(e.Node) // an excerpt may lack the dial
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

// setFields copies the fields that e has into their JSON form.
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
	if e.Owner.Client != trace.None {
		v.Owner = e.OwnerText()
	}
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
		v.Reason = e.Reason.String()
	case trace.ProcessResumed, trace.BytesLost: // they follow from a fault
		v.Fault = v.Kind
	}
	if e.Fault != fault.None {
		v.Fault = e.Fault.String()
	}
}

// clientOf returns the client that e concerns. A commit names it only through the owner.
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
