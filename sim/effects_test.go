package sim_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/wire"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/simtest/long"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/summary"
)

func connOf(e *trace.Event) string { return fmt.Sprint(e.Client, e.Incarnation, e.Conn) }

func isRequest(e *trace.Event) bool {
	return (e.Frame == wire.OpAcquire || e.Frame == wire.OpRelease) && !e.LeaderCheck
}

// answers reports whether reply is one to request, by the rule match.
func answers(reply, request *trace.Event) bool {
	if request.ID != 0 {
		return reply.ID == request.ID
	}
	switch reply.Frame {
	case wire.OpGranted, wire.OpTimedOut, wire.OpBusy:
		return request.Frame == wire.OpAcquire && reply.Key == request.Key && reply.Owner.N == request.Owner.N
	case wire.OpReleased, wire.OpNotFound:
		return request.Frame == wire.OpRelease && reply.Key == request.Key && reply.Token == request.Token
	default:
		return false
	}
}

// countReordered replays each connection by itself, as a queue of the requests that wait for a reply.
func countReordered(events []*trace.Event) (n uint64) {
	queues := map[string][]*trace.Event{}
	for _, e := range events {
		var rest []*trace.Event
		answered := false
		for i, request := range queues[connOf(e)] {
			switch {
			case e.Kind == trace.FrameUnsent && e.Offset == request.Offset:
			case e.Kind == trace.ReplyRead && !answered && answers(e, request):
				answered = true
				n += uint64(min(i, 1))
			default:
				rest = append(rest, request)
			}
		}
		if e.Kind == trace.FrameWritten && isRequest(e) {
			rest = append(rest, e)
		}
		queues[connOf(e)] = rest
	}
	return n
}

// countLost follows each request by its position in the stream, and each result by its text.
func countLost(events []*trace.Event) (n uint64) {
	waiting := map[string]int{}
	result := func(op wire.Op, e *trace.Event) string {
		if op == wire.OpReleased || op == wire.OpNotFound {
			return fmt.Sprint(op, " ", e.Key, e.Token)
		}
		return fmt.Sprint(op, " ", e.Key, e.Owner.N)
	}
	for _, e := range events {
		switch position := fmt.Sprint(connOf(e), "@", e.Offset); {
		case e.Kind == trace.FrameWritten && isRequest(e):
			waiting[position] = 1
		case e.Kind == trace.FrameUnsent, e.Kind == trace.RequestRead:
			waiting[position] = 0
		case e.Kind == trace.LockGranted:
			waiting[result(wire.OpGranted, e)]++
		case e.Kind == trace.AcquireDenied:
			waiting[result(e.Frame, e)]++
		case e.Kind == trace.GrantNotFound:
			waiting[result(wire.OpNotFound, e)]++
		case e.Kind == trace.LockFreed && e.Released:
			waiting[result(wire.OpReleased, e)]++
		case e.Kind == trace.ReplyRead && waiting[result(e.Frame, e)] > 0:
			waiting[result(e.Frame, e)]--
		}
	}
	for _, count := range waiting {
		n += uint64(count)
	}
	return n
}

func countEffects(events []*trace.Event) summary.Effects {
	effects := summary.Effects{Reordered: countReordered(events)}
	if events[len(events)-1].Kind == trace.RunEnded {
		effects.Lost = countLost(events)
	}

	var leaders []int16
	for _, e := range events {
		if e.Kind == trace.LeaderChanged && e.Node != trace.None {
			leaders = append(leaders, e.Node)
		}
		if e.Kind == trace.LockFreed && !e.Released {
			effects.ExpiredLeases++
		}
	}
	effects.LeaderChanges = uint64(len(slices.Compact(leaders)) - 1)
	return effects
}

func TestEffectsAgreeWithTheEvents(t *testing.T) {
	for _, a := range []*adapter.Adapter{core.Default, adapter04("")} {
		r := sim.NewRunner(a)
		var total summary.Summary
		seedtest.Find(t, 1000, "completes the set of effects", func(seed uint64) bool {
			var events []*trace.Event
			res, err := r.Run(seed, sim.Config{
				Ops:   40,
				Event: func(e *trace.Event) { events = append(events, new(e.Clone())) },
			})
			require.NoError(t, err)
			require.Equal(t, countEffects(events), res.Summary.Effects, "seed %d", seed)
			total.Add(&res.Summary)
			e := total.Effects
			return seed >= long.N[uint64](20, 500) && min(e.Reordered, e.Lost, e.LeaderChanges, e.ExpiredLeases) > 0
		})
	}
}

// effectsOf returns the sum of some runs of the scenario calm with the given faults and no others.
func effectsOf(t *testing.T, callers int, faults string) (total summary.Summary) {
	r := sim.NewRunner(nil)
	for seed := range uint64(30) {
		res, err := r.Run(seed, sim.Config{
			Scenario: "calm", Callers: callers, Ops: 40, Faults: faults + ",others=0",
		})
		require.NoError(t, err)
		total.Add(&res.Summary)
	}
	return total
}

func TestOneRequestAtATimeIsNeverReordered(t *testing.T) {
	alone := effectsOf(t, 1, "reorder=1")
	require.Positive(t, alone.Faults["reordered-reply"], "replies are held back all the same")
	require.Zero(t, alone.Effects.Reordered)
	require.Positive(t, effectsOf(t, 4, "reorder=1").Effects.Reordered)
}

func TestEffectsNeedACause(t *testing.T) {
	require.Zero(t, effectsOf(t, 1, "net.split").Effects)

	dropped := effectsOf(t, 1, "server.drop-reply=0.2")
	require.Positive(t, dropped.Effects.Lost)
	require.LessOrEqual(t, dropped.Effects.Lost, dropped.Faults["drop"], "the reply may be that to a leader check")

	deposed := effectsOf(t, 1, "leader-change=0.5")
	require.Positive(t, deposed.Effects.LeaderChanges)
	require.Less(t, deposed.Effects.LeaderChanges, deposed.Faults["leader-change"], "a leader can win again")
}
