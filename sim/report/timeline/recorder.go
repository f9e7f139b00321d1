package timeline

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/internal/cluster"
)

// Recorder makes the story of one run: let the run have its Config, then call Story.
type Recorder struct {
	s       Timeline
	numbers []int // indices of s.Events that are no details
	params  cluster.Params
	conns   map[connName]int // indices of s.Connections
	streams []connStreams    // by connection
	busy    []int            // connections with bytes on their way after the last step
	links   links
	keys    map[int16]bool // that events name
	failure *trace.Failure // of an audit or the specification
	apart   [trace.MaxClients]difference
	lines   [2]int // events that show what a client did, and what it had to do
	history cluster.Recorder
	stamps  []int // by the stamps of the history: the events that gave them
}

// connName names a connection as a client does.
type connName struct {
	client int16
	life   uint8
	gen    trace.ConnID
}

// NewRecorder returns a Recorder.
func NewRecorder() *Recorder {
	r := &Recorder{conns: map[connName]int{}, keys: map[int16]bool{}, links: links{last: map[subject]int{}}}
	r.history.Reset(&cluster.Params{})
	return r
}

// Config is c with callbacks that record the run. Those of c are called too.
func (r *Recorder) Config(c sim.Config) sim.Config {
	observe, step := c.Event, c.Step
	c.Event = func(e *trace.Event) {
		r.observe(e)
		r.history.Observe(e)
		for len(r.stamps) < r.history.Stamps() {
			r.stamps = append(r.stamps, r.links.count)
		}
		if observe != nil {
			observe(e)
		}
	}
	c.Step = func(w *cluster.Cluster) {
		r.params = *w.Params()
		if r.failure == nil {
			r.failure = w.Failure()
			r.compare(w)
			if r.acted() && r.apart[r.failure.Client].event < r.links.first { // else that says it all
				r.showDifference(w)
			}
		}
		r.seeOnWay(w)
		if step != nil {
			step(w)
		}
	}
	return c
}

func (r *Recorder) observe(e *trace.Event) {
	conn := r.connection(e)
	v := Event{Step: e.Step, At: int64(e.At), Kind: e.Kind.String()}
	if e.IsDetail() && !r.links.cuts(e) {
		v.Text = e.String()
		r.s.Events = append(r.s.Events, v)
		r.follow(e, conn, 0)
		return
	}
	if r.releasesByItself(e, conn) {
		own := *e
		own.Op, e = 0, &own
	}
	l := &r.links
	l.begin(e)
	r.keys[e.Key] = true
	v.N, v.Text = l.count, e.String()
	v.describe(e)
	var m *Message
	if conn != nil {
		v.Connection = conn.ID
		conn.note(e, v.N)
	}
	if v.Message = r.follow(e, conn, v.N); v.Message > 0 {
		m = &r.s.Messages[v.Message-1]
	}
	r.explain(trace.NumberText(e.Token), strconv.FormatUint(e.Token, 10))
	r.explain(trace.NumberText(uint64(e.Conn)), strconv.FormatUint(uint64(e.Conn), 10))
	if e.Frame != 0 {
		r.explain(trace.Shorten(string(e.Word)), string(e.Word))
	}
	if e.Kind == trace.ReplyWritten {
		m.Origin = r.origin(e, &v)
	}
	v.Causes = l.because(e, conn, m)
	r.s.Events = append(r.s.Events, v)
	r.numbers = append(r.numbers, len(r.s.Events)-1)
	l.remember(e, conn, v.N)
}

// explain enters a name that is shortened into the legend.
func (r *Recorder) explain(short, whole string) {
	if name := (Name{short, whole}); short != whole && !slices.Contains(r.s.Run.Legend, name) {
		r.s.Run.Legend = append(r.s.Run.Legend, name)
	}
}

// releasesByItself reports whether a frame is the release of a grant that the client decided to release by itself. A
// caller may release the same token on the same connection; then the client's own R goes first (order).
func (r *Recorder) releasesByItself(e *trace.Event, c *Connection) bool {
	l := &r.links
	if e.Kind != trace.FrameWritten || e.Frame != 'R' || l.of(theOrphan, e.Client, e.Token) == 0 ||
		l.of(theRelease, int16(c.ID), e.Token) > 0 {
		return false
	}
	l.set(theRelease, int16(c.ID), e.Token, 1)
	return true
}

// event is the event with that number.
func (r *Recorder) event(n int) *Event { return &r.s.Events[r.numbers[n-1]] }

// origin says whether a reply reports what the service did (""), or did so before, or is forged.
func (r *Recorder) origin(e *trace.Event, v *Event) string {
	l := &r.links
	n := l.now(l.commit(e))
	if n == 0 {
		fault := l.now(l.of(theFault, int16(v.Connection), 0))
		if forges := r.isForgery(fault) && l.of(theReply, trace.None, uint64(fault)) == 0; e.Frame != 0 && !forges {
			return ""
		}
		l.set(theReply, trace.None, uint64(fault), v.N) // the next reply is a true one again
		return "forged"
	}
	done := r.event(n)
	if done.Kind != reports[e.Frame].String() || done.Lock != v.Lock || done.Token != v.Token {
		return "forged"
	}
	if l.of(theReply, trace.None, uint64(n)) > 0 {
		return "sent twice"
	}
	l.set(theReply, trace.None, uint64(n), v.N)
	return ""
}

// isForgery reports whether a fault makes a node send what no correct node sends.
func (r *Recorder) isForgery(fault int) bool {
	return fault > 0 && strings.HasPrefix(r.event(fault).Fault, "byzantine.")
}

// reports are the events of the service that replies report, by the letter of the reply.
var reports = map[byte]trace.Kind{'A': trace.LockGranted, 'T': trace.AcquireDenied, 'B': trace.AcquireDenied,
	'R': trace.LockFreed, 'N': trace.GrantNotFound}

// connection is the connection that an event is about, or nil.
func (r *Recorder) connection(e *trace.Event) *Connection {
	if e.Conn == 0 {
		return nil
	}
	name := connName{e.Client, e.Incarnation, e.Conn}
	i, ok := r.conns[name]
	if !ok {
		i = len(r.s.Connections)
		r.conns[name] = i
		r.streams = append(r.streams, connStreams{})
		r.s.Connections = append(r.s.Connections, Connection{ID: i + 1, Client: number(e.Client), Process: int(e.Incarnation),
			Number: trace.NumberText(uint64(e.Conn)), Node: number(e.Node)})
	}
	return &r.s.Connections[i]
}

// note keeps the events of the life of a connection.
func (c *Connection) note(e *trace.Event, n int) {
	switch e.Kind {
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

// describe sets the fields that an event has.
func (v *Event) describe(e *trace.Event) {
	v.Client, v.Node = number(e.Client), number(e.Node)
	if e.Op != 0 && e.Op != trace.CloseOp {
		caller, _ := trace.CallerOf(e.Op)
		v.Caller, v.Operation = strconv.Itoa(caller), trace.PartText(e.Op)
	}
	if v.Client == "" && e.Owner.Client != trace.None {
		v.Client = number(e.Owner.Client)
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
	v.Lease, v.Wait, v.Fault = e.Lease, e.Wait, e.Fault
	switch {
	case e.Kind == trace.OutcomeReached:
		v.Outcome = e.Outcome.String()
		if e.Cause != trace.CauseNone {
			v.Reason = e.Cause.String()
		}
	case e.Kind == trace.ConnClosed:
		v.Reason = e.Reason.String()
	case e.Kind >= trace.ClientCrashed && e.Kind <= trace.BytesLost && e.Fault == "", e.Kind == trace.NodeCrashed:
		v.Fault = e.Kind.String()
	}
}

// number is the name of a client or a node. None has no name.
func number(n int16) string {
	if n == trace.None {
		return ""
	}
	return strconv.Itoa(int(n))
}

// forWhom names for whom a request is.
func forWhom(e *trace.Event) string {
	switch {
	case e.Kind != trace.FrameWritten:
		return ""
	case e.Op == 0:
		return fmt.Sprintf("client %d itself", e.Client)
	}
	return trace.CallerText(e.Client, e.Op)
}
