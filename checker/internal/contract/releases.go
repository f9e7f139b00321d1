package contract

import (
	"fmt"

	"ticketing/checker/internal/check"
	"ticketing/checker/internal/facts"
	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file checks which grants the client releases: only those that it has been told of (orphan), and none that one of
// its callers holds (holder).
//
// A grant that has been an orphan is not judged. For example, a forged copy of it arrives unmatched, and the client
// releases that, as it has to. It cannot know that the real grant is still to come for a caller.

// checkRelease checks a release frame. A key that the workload does not use is the client's own business, unless the
// frame seems to be meant for a call.
func checkRelease(v *check.View) {
	if v.Event.Frame != wire.OpRelease {
		return
	}
	name := facts.NameOf(v.Event)
	switch g := v.GrantOf(name); {
	case name.IsLeaderCheck() || g.Orphaned:
	case g.IsInUse() && v.Server.Holds(name):
		failHolder(v, name)
	case g != facts.Grant{}:
	case name.Key >= 0 || facts.First(v.Calls, func(call *facts.Call) bool { return hasTokenOf(call, name) }) != nil:
		failWithClosestCall(v, rule.Orphan, trace.ReplyRead, "no reply has granted this lock with this token")
	}
}

// hasTokenOf reports whether call is a release that needs a request with the token of the given one.
func hasTokenOf(call *facts.Call, release facts.Name) bool {
	return call.Release && call.NeedsRequest() && call.ID == release.ID
}

// checkGrantNotReleased forbids giving a caller a grant that the client has released by itself. If an earlier caller
// has released it, then a faulty node has granted the same token twice.
func checkGrantNotReleased(v *check.View) {
	if v.Event.Outcome != trace.Granted {
		return
	}
	name := v.Call.GrantName(v.Event.Token)
	switch g := v.GrantOf(name); {
	case g.ReleaseCalled || g.Orphaned:
	case g.Written:
		failHolder(v, name)
	default:
		v.Count(rule.Holder)
	}
}

func failHolder(v *check.View, grant facts.Name) {
	v.Fail(rule.Holder, facts.MarkOfKind(trace.LockGranted), "the client releases token %s, which a caller holds",
		trace.NumberText(grant.ID))
}

// failWithClosestCall reports a request that belongs to no call. If the request nearly fits an open call, the report
// also says how the two differ.
func failWithClosestCall(v *check.View, i rule.Invariant, related trace.Kind, note string) {
	f := check.NewFailure(v.Event, i.String(), related, note)
	if call, difference := closestCall(v); call != nil {
		f.Call = call.Op
		f.Notes = append(f.Notes, "it matches no call, and differs from the "+v.CallText(call)+" in its "+difference)
	}
	v.Report(i, f, 0)
}

// closestCall returns a call that waits for a request, and from which the request in the current event differs in its
// op, key or token alone. The text says how. It returns nil if there is no such call.
func closestCall(v *check.View) (closest *facts.Call, difference string) {
	frame := facts.NameOf(v.Event)
	for i := range v.Calls {
		switch call := &v.Calls[i]; {
		case !call.NeedsRequest():
		case call.Release != frame.Release:
			if call.Key == frame.Key && closest == nil { // A call with the same op is more likely.
				closest, difference = call, "op: the frame is "+requestText(frame)
			}
		case hasTokenOf(call, frame):
			return call, fmt.Sprintf("key: the call has %s, and the frame %s", keyText(v, int16(call.Key)), lockText(v))
		case call.Release && call.Key == frame.Key:
			closest, difference = call, fmt.Sprintf("token: the call has %d, and the frame %d", call.ID, frame.ID)
		}
	}
	return closest, difference
}

func requestText(request facts.Name) string {
	if request.Release {
		return "a release"
	}
	return "an acquire"
}
