package policy

import (
	"fmt"

	"ticketing/checker/internal/facts"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// capacity verifies that the core rejects an acquire if and only if it is full, and never rejects a release for that
// reason (rule own-capacity). Cancelled acquires count toward MaxAcquires only for keys that have some. For other keys,
// up to MaxAcquires of them do not count.
//
// The trace does not always show the core's load, so each direction gives the core the benefit of the doubt.
type capacity struct {
	full trace.OpID `state:"scratch"` // the acquire started in this step, if the core may be too full for it
}

// mayBeFull reports whether the core may reject the given call for lack of capacity. Such a rejection must be
// immediate, so the result is false for calls that started in an earlier step.
func (k *capacity) mayBeFull(call *facts.Call) bool { return k.full == call.Op }

func (k *capacity) observe(v View, g *graces) {
	e := v.Event
	if e.Kind != trace.AcquireCalled || len(v.Calls)+len(v.Requests) < v.MaxAcquires {
		return
	}
	if mostLoad(v, g, int32(e.Key)) >= v.MaxAcquires {
		k.full = e.Op
	}
}

// endStep verifies that the core did not accept an acquire beyond its capacity.
func (k *capacity) endStep(v View, g *graces) {
	if call := v.FindCall(k.full); call != nil && leastLoad(v, g, call.Key) > v.MaxAcquires {
		v.Omit(rule.OwnCapacity, v.EventOf(&call.Called), call.Called,
			"the core accepted the call, and %d acquires now count for its key, but MaxAcquires is %d",
			leastLoad(v, g, call.Key), v.MaxAcquires)
	}
	k.full = 0
}

// mostLoad returns an upper bound on the acquires that count toward MaxAcquires for key.
func mostLoad(v View, g *graces, key int32) int {
	load := countAcquires(v, func(*facts.Request) bool { return true })
	if facts.Any(g.open, func(c *grace) bool { return c.Key == key }) {
		return load
	}
	return load - min(g.countCertain(), v.MaxAcquires)
}

// leastLoad is like mostLoad, but returns a lower bound.
func leastLoad(v View, g *graces, key int32) int {
	load := countAcquires(v, func(req *facts.Request) bool { return mustRead(v, v.FindConn(req.Conn)) })
	if facts.Any(g.open, func(c *grace) bool { return c.Key == key && c.certain }) {
		return load
	}
	return load - min(len(g.open), v.MaxAcquires)
}

// countAcquires returns the number of open acquires, plus the matching unanswered ones whose callers gave up.
func countAcquires(v View, matches func(*facts.Request) bool) (n int) {
	for _, call := range v.Calls {
		if !call.Release {
			n++
		}
	}
	for i := range v.Requests {
		if req := &v.Requests[i]; !req.Release && req.Abandoned && matches(req) {
			n++
		}
	}
	return n
}

// roomText explains why the core has capacity for call, which is open.
func roomText(v View, g *graces, call *facts.Call) string {
	switch {
	case call.Release:
		return "the core must never refuse a release for lack of capacity"
	case call.Start.Step != v.Step:
		return "the core accepted the call " + v.Ago(call.Start) + ", so it had capacity for it"
	}
	return fmt.Sprintf("with this call, the number of acquires that count for its key is at most %d, and "+
		"MaxAcquires is %d", mostLoad(v, g, call.Key), v.MaxAcquires)
}
