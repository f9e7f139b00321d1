package seeds_test

import (
	"math"
	"slices"

	"ticketing/client/demux"
	"ticketing/client/wire"
	"ticketing/model/trace"
	"ticketing/sim"
)

// A goal is a replay file's coverage goal. It checks in code what the file's comment describes.
type goal struct {
	probes []string          // coverage probes that the run must hit
	shows  func(r *run) bool // a condition on the trace; nil if the probes suffice
}

var goals = map[string]goal{
	"byzantine-replies.replay": {
		probes: []string{"byzantine.repeat", "nemesis.unsolicited", "fatal/malformed", "held-grant/held"},
	},
	"caller-and-lane-release-one-token.replay": {shows: twoRepliesForOneToken},
	"calm.replay":                                  {shows: queuesAndExpires},
	"cancel-after-deadline.replay":                 {probes: []string{"deadline/writing"}, shows: cancelAfterDeadline},
	"close-during-dial.replay":                     {shows: closeAsDialTimesOut},
	"close-waits-for-the-lane.replay":              {shows: closeWaitsForLane},
	"deadline-and-stall.replay":                    {shows: deadlineTiesWithStall},
	"duplicate-grant-as-lane-entry-expires.replay": {probes: []string{"lane/twice"}, shows: duplicateAtExpiry},
	"duplicate-released-reply.replay":              {shows: duplicateCompletesRelease},
	"forged-token-far-ahead.replay":                {shows: forgedTokenFarAhead},
	"grant-to-unissued-owner.replay":               {probes: []string{"held-grant/foreign"}},
	"late-grant-is-released.replay":                {probes: []string{"orphan/late-grant"}, shows: lateGrantReleased},
	"release-after-close.replay":                   {shows: releaseAfterClose},

	"frozen-leader.replay":       {probes: []string{"server.silent", "heartbeat/due", "heartbeat/no-answer"}},
	"misleading-node.replay":     {probes: []string{"server.misleading", "proven/answered"}},
	"node-hangs-up.replay":       {probes: []string{"server.hanging-up", "proven/answered"}},
	"orphan-release-lost.replay": {probes: []string{"net.black-hole", "overdue/lane"}},

	"slow-leader-and-poser.replay": {
		probes: []string{"server.slow-admission", "server.hanging-up", "deadline/dial-grows", "proven/answered"},
	},

	"server-buffer-overflow-with-grant.replay": {probes: []string{"net.overflow"}, shows: overflows(wire.OpGranted)},
	"server-buffer-overflow.replay":            {probes: []string{"net.overflow"}, shows: overflows(wire.OpNotFound)},
	"three-callers-one-token.replay":           {shows: threeCallsShareRelease},
	"two-callers-one-token.replay":             {shows: laneReleasesSharedToken},
	"two-releases-in-one-write.replay":         {shows: earlyReplyGoesToCaller},
}

// A run holds the simulation data that goals can inspect.
type run struct {
	events
	options demux.Options
	drifts  bool // client clocks may drift
}

// newCore wraps demux.New and records the options drawn for the run.
func (r *run) newCore(o demux.Options) (demux.Core, error) {
	r.options = o
	return demux.New(o)
}

// config returns a configuration that fills in the rest of r.
func (r *run) config() sim.Config {
	return sim.Config{Event: r.add, Start: func(h *trace.Header) {
		r.drifts = slices.ContainsFunc(h.Parameters, func(p trace.Parameter) bool { return p.Name == "ClientPPM" })
	}}
}

// exactClock reports whether the client measures the same durations as the trace.
func (r *run) exactClock() bool { return !r.drifts && !r.has(event{kind: trace.ClockJumped}) }

var (
	acquireWritten = event{kind: trace.FrameWritten, frame: wire.OpAcquire}
	releaseWritten = event{kind: trace.FrameWritten, frame: wire.OpRelease}
	laneWritten    = event{kind: trace.FrameWritten, op: lane}
	closeCalled    = event{kind: trace.CloseCalled}
)

func writeEnded(e event) event    { return event{kind: trace.WriteEnded, conn: e.conn} }
func returned(e event) event      { return event{kind: trace.OutcomeReached, op: e.op} }
func releaseCalled(e event) event { return event{kind: trace.ReleaseCalled, token: e.token} }

func read(e event, frame wire.Op) event {
	return event{kind: trace.ReplyRead, frame: frame, token: e.token}
}

func closed(e event) event { return event{kind: trace.ConnClosed, conn: e.conn} }

func closedFor(e event, reason demux.Reason) event {
	return event{kind: trace.ConnClosed, conn: e.conn, reason: reason.String()}
}

// completesRelease reports whether a caller's release returns Released in the step of reply.
func completesRelease(reply event, rest events) bool {
	return rest.has(event{step: reply.step, outcome: trace.Released})
}

// releasedTwice reports whether f holds for a write that releases one token both for the lane and for a caller.
func (r *run) releasedTwice(f func(e event, rest events) bool) bool {
	return r.some(laneWritten, func(e event, rest events) bool {
		sameWrite := event{kind: trace.FrameWritten, step: e.step, token: e.token}
		return rest.some(sameWrite, func(e event, rest events) bool {
			return e.op != lane && f(e, rest)
		})
	})
}

// grantedTwice reports whether f holds for any token that is also granted to a second caller.
func (r *run) grantedTwice(f func(e event, rest events) bool) bool {
	return r.some(event{outcome: trace.Granted}, func(e event, rest events) bool {
		return rest.some(event{outcome: trace.Granted, token: e.token}, func(second event, rest events) bool {
			return second.op != e.op && f(second, rest)
		})
	})
}

func twoRepliesForOneToken(r *run) bool {
	return r.releasedTwice(func(e event, rest events) bool {
		return rest.through(closed(e)).has(read(e, wire.OpNotFound), read(e, wire.OpNotFound))
	})
}

func earlyReplyGoesToCaller(r *run) bool {
	return r.releasedTwice(func(e event, rest events) bool {
		return rest.through(writeEnded(e)).some(read(e, wire.OpNotFound), func(reply event, rest events) bool {
			return rest.has(event{step: reply.step, op: e.op, outcome: trace.NotFound})
		})
	})
}

func queuesAndExpires(r *run) bool {
	return r.has(event{kind: trace.AcquireQueued}, event{expired: true}, event{outcome: trace.Granted})
}

func cancelAfterDeadline(r *run) bool {
	return r.some(acquireWritten, func(e event, rest events) bool {
		return rest.through(returned(e)).has(
			closedFor(e, demux.ReasonDeadline),
			event{kind: trace.CancelCalled, op: e.op},
			writeEnded(e),
			event{op: e.op, outcome: trace.NotSent, cause: trace.CauseDeadline})
	})
}

func closeAsDialTimesOut(r *run) bool {
	return r.exactClock() && r.some(event{kind: trace.DialStarted}, func(e event, rest events) bool {
		dialing := rest.through(closed(e))
		return !dialing.has(event{kind: trace.ConnOpened, conn: e.conn}) &&
			dialing.has(event{kind: trace.CloseCalled, at: e.at + r.options.DialTimeout})
	})
}

func closeWaitsForLane(r *run) bool {
	return r.some(laneWritten, func(e event, rest events) bool {
		return rest.through(writeEnded(e)).has(closeCalled) && rest.has(writeEnded(e), closedFor(e, demux.ReasonShut))
	})
}

func deadlineTiesWithStall(r *run) bool {
	tie := r.options.Grace+r.options.ReplyStall == r.options.WriteStall
	return tie && r.some(releaseWritten, func(e event, rest events) bool {
		stalled := closedFor(e, demux.ReasonStall)
		return rest.through(writeEnded(e)).has(stalled) && rest.through(returned(e)).has(stalled)
	})
}

func duplicateAtExpiry(r *run) bool {
	return r.exactClock() && r.some(event{kind: trace.GrantOrphaned}, func(e event, rest events) bool {
		duplicate := read(e, wire.OpGranted)
		duplicate.at = e.at + r.options.LaneTimeout
		inLane := rest.through(event{kind: trace.StepEnded, at: duplicate.at})
		return inLane.has(duplicate, event{reason: demux.ReasonUnmatched.String()}) &&
			!rest.has(event{kind: trace.FrameWritten, op: lane, token: e.token})
	})
}

func duplicateCompletesRelease(r *run) bool {
	return r.some(event{kind: trace.ReplyWritten, frame: wire.OpReleased}, func(e event, rest events) bool {
		reply := read(e, wire.OpReleased)
		return rest.has(e) && rest.some(reply, func(_ event, rest events) bool {
			return rest.through(reply).has(releaseCalled(e)) && rest.some(reply, completesRelease)
		})
	})
}

func forgedTokenFarAhead(r *run) bool {
	return r.has(event{outcome: trace.Granted, token: math.MaxUint64},
		event{kind: trace.ReplyForged, token: math.MaxUint64 - 1},
		event{kind: trace.LockGranted}, event{kind: trace.LockGranted})
}

func lateGrantReleased(r *run) bool {
	return r.some(laneWritten, func(e event, rest events) bool {
		return r.has(event{kind: trace.ReplyRead, frame: wire.OpGranted, conn: e.conn, token: e.token}) &&
			rest.has(read(e, wire.OpReleased))
	})
}

func releaseAfterClose(r *run) bool {
	return r.some(releaseWritten, func(e event, rest events) bool {
		again := []event{closeCalled, releaseCalled(e), {outcome: trace.NotSent, cause: trace.CauseClosed}}
		return rest.through(writeEnded(e)).has(again...) && rest.through(returned(e)).has(again...)
	})
}

// overflows returns a condition that holds if a node writes a reply of the given type plus a release reply, and both
// are immediately lost without any other fault being injected.
func overflows(first wire.Op) func(*run) bool {
	return func(r *run) bool {
		return r.some(event{kind: trace.ReplyWritten, frame: first}, func(e event, rest events) bool {
			rest = rest.through(event{kind: trace.BytesLost, conn: e.conn})
			injected := event{kind: trace.FaultInjected}
			if len(rest) == 0 || rest.has(injected, injected) || rest.has(read(e, first)) {
				return false
			}
			lastReply := event{kind: trace.ReplyWritten, step: rest[len(rest)-1].step}
			return rest.some(lastReply, func(e event, _ events) bool {
				return e.frame == wire.OpReleased || e.frame == wire.OpNotFound
			})
		})
	}
}

func threeCallsShareRelease(r *run) bool {
	return r.grantedTwice(func(e event, rest events) bool {
		return rest.some(read(e, wire.OpReleased), func(reply event, rest events) bool {
			call := event{step: reply.step, outcome: trace.Released}
			anyReply := event{kind: trace.ReplyRead, step: reply.step}
			return rest.has(call, call, call) && !r.has(anyReply, anyReply)
		})
	})
}

func laneReleasesSharedToken(r *run) bool {
	return r.grantedTwice(func(e event, rest events) bool {
		again := event{kind: trace.FrameWritten, op: lane, token: e.token}
		return rest.has(releaseCalled(e), read(e, wire.OpGranted), again)
	})
}
