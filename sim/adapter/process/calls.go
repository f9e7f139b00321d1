package process

import (
	"errors"
	"slices"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/process/internal/lines"
)

// calls assigns numbers to one process's calls. Unlike the simulator's operation IDs, these numbers are never reused.
type calls struct {
	last    uint64
	open    []call
	openMax int                   // peak number of concurrent calls
	latest  map[trace.OpID]uint64 // number of the latest call with each ID, even if it has returned
	granted map[trace.OpID]uint64 // number of the latest granted acquire with each ID
}

type call struct {
	number uint64
	op     trace.OpID
	kind   adapter.InputKind
}

func newCalls() calls {
	return calls{latest: map[trace.OpID]uint64{}, granted: map[trace.OpID]uint64{}}
}

// begin records the start of an acquire or release and returns its call number.
func (cs *calls) begin(in *adapter.Input) uint64 {
	cs.last++
	cs.latest[in.Op] = cs.last
	cs.open = append(cs.open, call{number: cs.last, op: in.Op, kind: in.Kind})
	cs.openMax = max(cs.openMax, len(cs.open))
	return cs.last
}

// end completes a call with the result the driver reported. It returns an error if the call is not open or the result
// is invalid for the call.
//
// If an acquire returns a release result, or vice versa, the client probably matched a reply to the wrong call. That is
// a client bug, so the error is a [*trace.Failure].
func (cs *calls) end(r lines.Return) (adapter.Effect, error) {
	i := slices.IndexFunc(cs.open, func(c call) bool { return c.number == r.Op })
	if i < 0 {
		return adapter.Effect{}, errors.New("no such call is open; print one ret for each acquire and release")
	}

	c := cs.open[i]
	switch {
	case c.kind == adapter.Acquire && !r.EndsAcquire():
		return adapter.Effect{}, adapter.InterfaceViolation("an acquire returns the reply to a release")
	case c.kind == adapter.Release && (r.Outcome == trace.Granted || r.Outcome == trace.Busy):
		return adapter.Effect{}, adapter.InterfaceViolation("a release returns the reply to an acquire")
	case c.kind == adapter.Release && !r.EndsRelease():
		return adapter.Effect{}, errors.New("the call is a release; report its errors as failed")
	case r.Outcome == trace.Granted:
		cs.granted[c.op] = c.number
	}
	cs.open = slices.Delete(cs.open, i, i+1)
	return adapter.Effect{
		Kind: adapter.Return, Op: c.op, Outcome: r.Outcome, Cause: r.Cause, Token: r.Token, Valid: r.Valid,
	}, nil
}
