// Package recorder turns the events of a run into its history, for the linearizability checker. It only watches: it
// has no effect on the run.
package recorder

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"ticketing/client/wire"
	"ticketing/model"
	"ticketing/model/history"
	"ticketing/model/trace"
	"ticketing/sim/engine/clock"
	"ticketing/sim/engine/state"
)

// A Recorder builds the history of one run at a time. It uses what an observer of the callers and their sockets could
// see, and is told which replies were forged. It never looks at what the server has committed. Call Start before the
// first event.
//
// The calls and returns alone would make a correct client look wrong, because a client also acts without a caller. So
// the recorder corrects the history from the frames that the client writes and reads:
//
//   - Overlapping release calls for one grant form one operation. Every release request for that grant that the client
//     writes meanwhile is a try of that operation.
//   - A release request for which no caller is waiting is a lane release: the client frees a grant on its own, usually
//     one that arrived after its caller had given up. It is an operation too. A leader check, which is a release
//     request that frees nothing, is not.
//   - If the grant for an Indeterminate acquire is delivered later, the acquire is recorded as granted at that moment.
//   - The key and token of a forged reply are tainted, so that the checker does not blame a client that believed it.
//   - Waits and leases are recorded in whole seconds, as in a request.
//
// The recorder assumes no policy of the client, nor that the client reacts at once. The section "What decides" of
// cmd/ticketsim/README.md gives the reasons for these corrections.
type Recorder struct {
	h      model.History `state:"config" only:"Header Keys CallerName"`
	wire   trace.Wire    `state:"config"`
	ended  bool          `state:"report"`
	open   []openOp
	calls  []openCall
	tries  []openTry
	steps  []stampOrigin           `state:"report"` // element i belongs to the stamp with sequence number i+1
	owners map[trace.Owner]ownerOp // every acquire that was written
	tokens map[uint64]tokenUse     // every token that was delivered or released

	// prior links the releases of each token into a list that starts at tokenUse.release and runs back in time. If
	// h.Ops[i] is a release, prior[i] is 1 + the index of the previous release of the same token. It is 0 for the first
	// release of a token, and for an acquire.
	prior []int32 `state:"derived: h"`
}

// A stampOrigin says where in the trace a call or return is.
type stampOrigin struct {
	step int64
	op   trace.OpID
}

// keyNames has the names that a trace gives to keys. Those on the wire may be long or unreadable.
var keyNames = func() (names [trace.MaxKeys]string) {
	for i := range names {
		names[i] = trace.KeyText(int16(i))
	}
	return names
}()

// A tokenUse is what has happened to a token.
type tokenUse struct {
	grants  int32 // how often it was delivered
	release int32 // 1 + the index of its latest release in the history, or 0
}

// An openOp is an operation of the history that has not returned.
type openOp struct {
	client int16
	index  int32        // position in the history
	calls  int32        // number of calls waiting for the outcome; 0 for a lane release
	conn   trace.ConnID // the last connection on which its release request was written
}

// An openTry is a release request whose write has not ended. It already counts as a try, because the reply to a later
// try can arrive before the write is reported as ended. It is subtracted again if no byte of it was sent.
type openTry struct {
	frame frameID
	index int32 // position of the release in the history
}

// A frameID identifies a frame that a client has written.
type frameID struct {
	client int16
	conn   trace.ConnID
	offset uint64
}

// frameOf returns the ID of the frame that the event e describes.
func frameOf(e *trace.Event) frameID {
	return frameID{client: e.Client, conn: e.Conn, offset: e.Offset}
}

// An openCall is a call that has not returned. Several can share one release operation.
type openCall struct {
	client   int16
	index    int32 // position of its operation in the history
	op       trace.OpID
	owner    trace.Owner // acquires only: the owner in the latest request
	timedOut bool        // acquires only: the client has read a timed-out reply for the request
}

// An ownerOp has the index of the acquire of an owner in the history. A late grant is found by its owner, because the
// caller may have reused the ID of the operation by then.
type ownerOp struct {
	index int32
	lease uint32 // the lease in the request, in milliseconds; a grant does not repeat it
}

// Start starts an empty history, reusing the memory of the previous one.
func (r *Recorder) Start(run *trace.Header) {
	r.h.Ops = r.h.Ops[:0]
	r.h.Taints = r.h.Taints[:0]
	r.wire = run.Traits.Wire
	r.steps = r.steps[:0]
	r.ended = false
	r.tries = r.tries[:0]
	r.tokens = state.Clear(r.tokens)
	r.prior = r.prior[:0]
	r.open = r.open[:0]
	r.calls = r.calls[:0]
	r.owners = state.Clear(r.owners)
	r.h.Keys = keyNames[:len(run.Keys)]
	r.h.Header = model.Header{DriftPPM: uint32(run.DriftPPM), LaneRecorded: true, CheckTimeouts: true}
}

// History returns the history, which is complete after RunEnded or Stop. It is valid until the next Start.
func (r *Recorder) History() *model.History {
	// A method value is bound to its receiver. If it were set only in Start, a copy of r would go on asking the
	// original for names.
	r.h.CallerName = r.callerName
	return &r.h
}

// Observe takes the next event of the run. It ignores the events that have no bearing on the history.
func (r *Recorder) Observe(e *trace.Event) {
	switch e.Kind {
	case trace.AcquireCalled:
		r.acquireCalled(e)
	case trace.ReleaseCalled:
		r.releaseCalled(e)
	case trace.OutcomeReached:
		r.callReturned(e)
	case trace.FrameWritten:
		r.requestWritten(e)
	case trace.FrameSent, trace.FrameUnsent:
		if e.Frame == wire.OpRelease {
			r.settleTry(e)
		}
	case trace.ReplyRead:
		r.replyRead(e)
	case trace.ReplyForged:
		if e.Key != trace.None { // A reply that names none of the run's keys matches no operation.
			r.h.Taints = append(r.h.Taints, model.Taint{Token: e.Token, Key: int32(e.Key)})
		}
	case trace.ClientCrashed, trace.ClientStopped:
		r.clientExited(e)
	case trace.RunEnded:
		r.Stop(e.At)
	}
}

// Stop completes the history. Operations that are still open end as if every client had crashed at the given time.
// Observe calls Stop at RunEnded, so others need to call it only for a run that was cut short. A second call does
// nothing.
func (r *Recorder) Stop(at clock.Time) {
	if r.ended {
		return
	}
	r.ended = true

	for len(r.open) > 0 {
		r.clientExited(&trace.Event{Client: r.open[0].client, At: at})
	}
	for i := range r.h.Ops {
		op := &r.h.Ops[i]
		triesFitOutcome := (op.Outcome == model.NotSent) == (op.Tries == 0)
		if op.Kind == model.Release && !triesFitOutcome {
			r.reconcile(op)
		}
	}
}

// Stamps returns the number of calls and returns recorded so far, which is also the sequence number of the latest.
// Comparing it before and after an event shows which calls and returns of the history that event caused.
func (r *Recorder) Stamps() int { return len(r.steps) }

// StepOf returns the step of a call or return of the history, or 0 if Stop has added it.
func (r *Recorder) StepOf(s model.Stamp) int64 { return r.steps[s.Seq-1].step }

// callerName names the caller of op as the trace does. A lane release has no caller.
func (r *Recorder) callerName(op *model.Op) string {
	if op.Lane {
		return ""
	}
	return trace.CallerText(int16(op.Client), r.steps[op.Call.Seq-1].op)
}

// newStamp returns the stamp for a call or return that e causes, and remembers where in the trace e is.
func (r *Recorder) newStamp(e *trace.Event) model.Stamp {
	r.steps = append(r.steps, stampOrigin{step: e.Step, op: e.Op})
	return model.Stamp{Seq: int64(len(r.steps)), At: int64(e.At)}
}

// addOp adds an open operation on the key and token of e to the history. The result is valid until r.open changes.
func (r *Recorder) addOp(e *trace.Event, kind model.Kind) *openOp {
	index := int32(len(r.h.Ops))
	r.open = append(r.open, openOp{client: e.Client, index: index})
	r.h.Ops = append(r.h.Ops, model.Op{Kind: kind, Call: r.newStamp(e), Client: int32(e.Client), Key: int32(e.Key),
		Token: e.Token})

	// A release becomes the head of the list of its token's releases; see Recorder.prior.
	var previous int32
	if kind == model.Release {
		use := r.tokens[e.Token]
		previous = use.release
		use.release = 1 + index
		r.tokens[e.Token] = use
	}
	r.prior = append(r.prior, previous)
	return &r.open[len(r.open)-1]
}

// clientExited ends the open operations of a client whose process has crashed or stopped. A release that was never sent
// becomes NotSent, and everything else Indeterminate. A write in flight never ends, so its tries stand.
func (r *Recorder) clientExited(e *trace.Event) {
	r.calls = slices.DeleteFunc(r.calls, func(c openCall) bool { return c.client == e.Client })
	r.tries = slices.DeleteFunc(r.tries, func(t openTry) bool { return t.frame.client == e.Client })
	for i := len(r.open) - 1; i >= 0; i-- { // The loop runs backwards because removeOpen moves the last entry.
		o := &r.open[i]
		if o.client != e.Client {
			continue
		}

		op := &r.h.Ops[o.index]
		switch {
		case op.Outcome != 0 && op.Outcome != model.NotSent:
			// Another call that shares this release has returned, and its outcome stands.
		case op.Kind == model.Release && op.Tries == 0:
			op.Outcome = model.NotSent
		default:
			op.Outcome = model.Indeterminate
		}
		op.Return = r.newStamp(e)
		r.removeOpen(o)
	}
}

// acquireCalled starts the operation of an acquire call.
func (r *Recorder) acquireCalled(e *trace.Event) {
	o := r.addOp(e, model.Acquire)
	r.h.Ops[o.index].Wait = r.wire.Wait(e.Wait)
	r.addCall(e, o)
}

// releaseCalled starts the operation of a release call. If another call is still releasing the same grant, the new call
// joins its operation instead: both may be told "released", although the lock is freed only once.
func (r *Recorder) releaseCalled(e *trace.Event) {
	o := r.openCallerRelease(e)
	if o == nil {
		o = r.addOp(e, model.Release)
	}
	r.addCall(e, o)
}

// addCall records that the call e waits for the outcome of o.
func (r *Recorder) addCall(e *trace.Event, o *openOp) {
	o.calls++
	r.calls = append(r.calls, openCall{client: e.Client, index: o.index, op: e.Op})
}

// callReturned records the outcome of a call. Its operation stays open until all calls that share it have returned.
func (r *Recorder) callReturned(e *trace.Event) {
	at := slices.IndexFunc(r.calls, func(c openCall) bool { return c.client == e.Client && c.op == e.Op })
	if at < 0 {
		return // This is a Close, or an outcome without a call, which an invariant reports.
	}
	call := r.calls[at]
	r.calls = slices.Delete(r.calls, at, at+1)

	// Some clients return Expired both for a timed-out reply and when their own timer ends the wait. Only the reply
	// claims that the lock was held, so only then does the history say TimedOut.
	outcome := history.OutcomeOf(e.Outcome)
	if e.Outcome == trace.Expired && call.timedOut {
		outcome = model.TimedOut
	}

	op := &r.h.Ops[call.index]
	op.Outcome = moreDefinite(op.Outcome, outcome)
	op.Return = r.newStamp(e)
	if e.Outcome == trace.Granted {
		op.Token = e.Token
		op.Lease = e.Lease
	}

	if i := slices.IndexFunc(r.open, func(o openOp) bool { return o.index == call.index }); i >= 0 {
		o := &r.open[i]
		o.calls--
		if o.calls == 0 {
			r.removeOpen(o)
		}
	}
}

// moreDefinite returns the outcome of an operation when one of its calls returns next. The outcome so far is 0 if no
// call has returned before. The calls that share a release can get different outcomes: one may be cancelled before the
// request is written and get NotSent, while another waits for the reply and gets Released.
func moreDefinite(sofar, next model.Outcome) model.Outcome {
	switch {
	case sofar == 0:
		return next
	case sofar == model.Released, sofar == model.NotFound: // The server has answered.
		return sofar
	case next == model.NotSent: // It does not rule out that a request was sent for another of the calls.
		return sofar
	}
	return next
}

// removeOpen removes o, which points into r.open, by moving the last entry to its place.
func (r *Recorder) removeOpen(o *openOp) {
	last := len(r.open) - 1
	*o = r.open[last]
	r.open = r.open[:last]
}

// settleTry handles the end of the write that carried a release request. The request was counted as a try when the
// write started, and no longer counts if none of it was sent.
func (r *Recorder) settleTry(e *trace.Event) {
	at := slices.IndexFunc(r.tries, func(t openTry) bool { return t.frame == frameOf(e) })
	if at < 0 {
		return
	}
	if e.Kind == trace.FrameUnsent {
		r.h.Ops[r.tries[at].index].Tries--
	}
	r.tries = slices.Delete(r.tries, at, at+1)
}

// openCallerRelease returns the open release of the grant in e for which a caller is waiting, or nil.
func (r *Recorder) openCallerRelease(e *trace.Event) *openOp {
	for i := range r.open {
		if op := &r.h.Ops[r.open[i].index]; releasesGrant(op, e) && !op.Lane {
			return &r.open[i]
		}
	}
	return nil
}

// openLaneRelease returns the open lane release of the grant in e, or nil.
func (r *Recorder) openLaneRelease(e *trace.Event) *openOp {
	for i := range r.open {
		if op := &r.h.Ops[r.open[i].index]; releasesGrant(op, e) && op.Lane {
			return &r.open[i]
		}
	}
	return nil
}

// releasesGrant reports whether op is a release with the client, key and token of e.
func releasesGrant(op *model.Op, e *trace.Event) bool {
	return op.Kind == model.Release && op.Client == int32(e.Client) && op.Key == int32(e.Key) && op.Token == e.Token
}

// requestWritten links a request that a client starts to write to its operation.
func (r *Recorder) requestWritten(e *trace.Event) {
	switch {
	case e.Key == trace.None:
		// The frame names none of the run's keys, so it belongs to no operation. It is part of the handshake, a leader
		// check, or the release of a forged grant for an unknown key.
	case e.Frame == wire.OpAcquire:
		r.acquireWritten(e)
	case e.Frame == wire.OpRelease:
		r.releaseWritten(e)
	}
}

// acquireWritten remembers the owner in an acquire request. The reply names the owner and not the call, so this is how
// timedOutRead and grantRead find the acquire.
func (r *Recorder) acquireWritten(e *trace.Event) {
	for i := range r.calls {
		if c := &r.calls[i]; c.client == e.Client && c.op == e.Op {
			c.owner = e.Owner
			r.owners[e.Owner] = ownerOp{index: c.index, lease: e.Lease}
			return
		}
	}
}

// releaseWritten counts a release request as a try of the open release of its grant. A caller's release takes
// precedence over a lane release. If neither is open, the request starts a lane release.
func (r *Recorder) releaseWritten(e *trace.Event) {
	o := cmp.Or(r.openCallerRelease(e), r.openLaneRelease(e))
	if o == nil {
		o = r.addOp(e, model.Release)
		r.h.Ops[o.index].Lane = true
	}
	o.conn = e.Conn
	if op := &r.h.Ops[o.index]; op.Tries < math.MaxUint8 {
		op.Tries++
		r.tries = append(r.tries, openTry{frame: frameOf(e), index: o.index})
	}
}

// replyRead records what a reply shows and no call returns: the result of a lane release, whether the server has timed
// out an acquire, and a grant that comes after its caller has given up.
func (r *Recorder) replyRead(e *trace.Event) {
	switch e.Frame {
	case wire.OpReleased:
		r.completeLaneRelease(e, model.Released)
	case wire.OpNotFound:
		r.completeLaneRelease(e, model.NotFound)
	case wire.OpTimedOut:
		r.timedOutRead(e)
	case wire.OpGranted:
		r.grantRead(e)
	default: // The other frames add nothing to what the calls return.
	}
}

// completeLaneRelease gives an outcome to the lane release that the reply e answers, if there is one. A reply names
// only the key and the token, so it might answer another request for the same grant. In that case the lane release
// stays open, and ends Indeterminate unless a later reply completes it.
func (r *Recorder) completeLaneRelease(e *trace.Event, outcome model.Outcome) {
	o := r.openLaneRelease(e)
	if o == nil {
		return
	}
	if o.conn != e.Conn {
		return // The latest try was written on another connection, and may still take effect.
	}
	op := &r.h.Ops[o.index]
	if r.openCallerRelease(e) != nil || r.sentByOther(op) {
		return // The reply may belong to another operation.
	}

	op.Outcome = outcome
	op.Return = r.newStamp(e)
	r.removeOpen(o)
}

// timedOutRead marks the open acquire call that the timed-out reply e answers; see callReturned.
func (r *Recorder) timedOutRead(e *trace.Event) {
	for i := range r.calls {
		if c := &r.calls[i]; c.client == e.Client && c.owner == e.Owner {
			c.timedOut = true
		}
	}
}

// grantRead counts a grant that a client has read. If its acquire has already ended Indeterminate, the acquire is
// recorded as granted now, because the token exists and must fit among the others.
func (r *Recorder) grantRead(e *trace.Event) {
	use := r.tokens[e.Token]
	use.grants++
	r.tokens[e.Token] = use

	acquire, written := r.owners[e.Owner]
	if !written {
		return // No recorded acquire has this owner, for example because the grant is forged.
	}
	if use.release != 0 {
		// The client has already begun to release the token, so this is a second copy of the grant. It says nothing
		// about when the lock was granted, and would put the return of the acquire after the start of its own release.
		return
	}
	if op := &r.h.Ops[acquire.index]; op.Outcome == model.Indeterminate && op.Key == int32(e.Key) {
		op.Outcome = model.Granted
		op.Token = e.Token
		op.Lease = acquire.lease
		op.Return = r.newStamp(e)
	}
}

// sentByOther reports whether the client of the release op has written a request for the same grant as part of another
// release operation, earlier or later.
func (r *Recorder) sentByOther(op *model.Op) bool {
	for n := r.tokens[op.Token].release; n > 0; n = r.prior[n-1] {
		other := &r.h.Ops[n-1]
		sameGrant := other.Client == op.Client && other.Key == op.Key
		if other != op && sameGrant && other.Tries > 0 {
			return true
		}
	}
	return false
}

// reconcile changes a release whose outcome does not fit its number of tries. A valid history has no tries for NotSent,
// and at least one for any other outcome.
//
// If a correct client can cause the mismatch, reconcile corrects the outcome. Otherwise it keeps what the caller was
// told and adjusts the tries, so that the checker gets to decide whether that outcome can be true.
func (r *Recorder) reconcile(op *model.Op) {
	switch {
	case op.Outcome == model.NotSent && r.tokens[op.Token].grants > 1:
		// The grant was delivered twice. The request that was counted as a try of this call may have been the client's
		// own release of the second copy, and it may have freed the lock.
		op.Outcome = model.Indeterminate
	case op.Outcome == model.NotSent:
		op.Tries = 0
	case r.sentByOther(op):
		// Nothing was written for this call. It only shared the result of the other release.
		op.Outcome = model.NotSent
	default:
		op.Tries = 1
	}
}

// CopyFrom makes r equal to src, reusing the memory of r.
func (r *Recorder) CopyFrom(src *Recorder) {
	old := *r
	*r = *src
	r.h.Ops = append(old.h.Ops[:0], src.h.Ops...)
	r.h.Taints = append(old.h.Taints[:0], src.h.Taints...)
	r.open = append(old.open[:0], src.open...)
	r.calls = append(old.calls[:0], src.calls...)
	r.tries = append(old.tries[:0], src.tries...)
	r.steps = append(old.steps[:0], src.steps...)
	r.prior = append(old.prior[:0], src.prior...)
	r.owners = state.Clear(old.owners)
	maps.Copy(r.owners, src.owners)
	r.tokens = state.Clear(old.tokens)
	maps.Copy(r.tokens, src.tokens)
}

// AppendHistory appends a canonical encoding of the history so far.
func (r *Recorder) AppendHistory(dst []byte) []byte {
	e := state.Encoder{Dst: dst}
	e.Uint(uint64(len(r.h.Ops)), uint64(len(r.h.Taints)))
	for i := range r.h.Ops {
		op := &r.h.Ops[i]
		e.Bool(op.Lane)
		e.Uint(uint64(op.Kind), uint64(op.Outcome), uint64(op.Tries), uint64(op.Client), uint64(op.Key), op.Token,
			uint64(op.Lease), uint64(op.Wait), uint64(op.Line))
		e.Uint(uint64(op.Call.Seq), uint64(op.Call.At), uint64(op.Return.Seq), uint64(op.Return.At))
	}
	for _, t := range r.h.Taints {
		e.Uint(t.Token, uint64(t.Key))
	}
	return e.Dst
}

// A Cluster is the source of the events, as far as AppendState needs it.
type Cluster interface {
	// Now returns the virtual time.
	Now() clock.Time
	// CanonicalConn returns the number by which the encoding of the cluster names a connection of a client, and the
	// offset in the client's byte stream from which that encoding counts. Both are 0 if the connection has ended.
	CanonicalConn(client int16, id trace.ConnID) (number, offset uint64)
}

// AppendState appends a canonical encoding of r, which completes that of c. Where both encodings are equal, the same
// draws lead to equal encodings again, and in the end to equal histories.
//
// For that, connections and offsets are named as c names them. The cluster forgets how often a client has dialed and
// how much it has written. If the recorder encoded those numbers, two equal states would differ again as soon as a
// release is written, and the states of a search would depend on which of the two it has met first.
//
// The present time is encoded because the history has absolute times, while the encoding of the cluster says only how
// long from now its events will come.
func (r *Recorder) AppendState(c Cluster, dst []byte) []byte {
	e := state.Encoder{Dst: r.AppendHistory(dst)}
	e.Uint(uint64(c.Now()), uint64(len(r.open)), uint64(len(r.calls)), uint64(len(r.tries)))
	for _, o := range r.open {
		e.Uint(uint64(o.client), uint64(o.index), uint64(o.calls))
		if r.h.Ops[o.index].Lane { // Only completeLaneRelease reads the connection.
			conn, _ := c.CanonicalConn(o.client, o.conn)
			e.Uint(conn)
		}
	}
	for _, call := range r.calls {
		e.Uint(uint64(call.client), uint64(call.index), uint64(call.op), uint64(call.owner.Client), call.owner.N)
		e.Bool(call.timedOut)
	}
	for _, t := range r.tries {
		conn, origin := c.CanonicalConn(t.frame.client, t.frame.conn)
		e.Uint(uint64(t.index), uint64(t.frame.client), conn, t.frame.offset-origin)
	}

	// The two maps share one list of rows. The first column is 0 for a token, and positive for an owner.
	rows := make([][4]uint64, 0, 16)
	//lint:sorted the rows are sorted below
	for owner, op := range r.owners {
		rows = append(rows, [4]uint64{1 + uint64(owner.Client), owner.N, uint64(op.index), uint64(op.lease)})
	}
	//lint:sorted the rows are sorted below
	for token, use := range r.tokens {
		rows = append(rows, [4]uint64{0, token, uint64(use.grants), uint64(use.release)})
	}
	slices.SortFunc(rows, func(a, b [4]uint64) int { return slices.Compare(a[:], b[:]) })
	for i := range rows {
		e.Uint(rows[i][:]...)
	}
	return e.Dst
}
