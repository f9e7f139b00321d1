package cluster_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter/core"
	"ticketing/sim/engine/choice"
	"ticketing/sim/engine/clock"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/simtest/long"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/spec"
)

// play runs one seed of a scenario to its end and passes each event to watch.
func play(c *cluster.Cluster, s *scenario.Scenario, seed uint64, watch func(*trace.Event)) {
	var src choice.Seeded
	src.Reset(seed)
	p := s.Draw(&src, core.Default, short)
	c.SetTrace(watch)
	c.Reset(&p, &src)
	for c.Step() {
	}
}

// A crash must drop the requests that a node has yet to commit. A slow node has such a backlog.
func TestCrashedNodeDoesNothing(t *testing.T) {
	c := cluster.New(core.Default)
	swarm, _ := scenario.Find("swarm")
	backlogs := 0
	seedtest.Find(t, 5000, "brings the crashes with a backlog to 20", func(seed uint64) bool {
		down, slow := int16(trace.None), int16(trace.None)
		c.SetTrace(func(e *trace.Event) {
			switch {
			case e.Fault == fault.SlowNode:
				slow = e.Node
			case e.Kind == trace.NodeCrashed:
				down = e.Node
				if down == slow {
					backlogs++
				}
			case e.Kind == trace.NodeRestarted:
				down, slow = trace.None, trace.None
			case down != trace.None && e.Kind != trace.DialStarted:
				require.NotEqual(t, down, e.Node, "seed %d: %v", seed, e)
			}
		})

		var src choice.Seeded
		src.Reset(seed)
		p := swarm.Draw(&src, core.Default, spec.Spec{Ops: 64, Faults: "nemesis.crash,server.slow=0.5,others=0"})
		for c.Reset(&p, &src); c.Step(); {
		}
		return backlogs >= 20
	})
}

// TestPausedProcessDoesNothing checks that a paused process emits no events and is eventually resumed.
func TestPausedProcessDoesNothing(t *testing.T) {
	c := cluster.New(core.Default)
	for _, name := range []string{"clocks", "swarm", "leader-storm"} {
		s, _ := scenario.Find(name)
		pauses := 0
		seedtest.Find(t, 5000, "brings "+name+" above 20 pauses", func(seed uint64) bool {
			client := int16(trace.None)
			node := int16(trace.None)
			until := clock.Time(0)
			play(c, s, seed, func(e *trace.Event) {
				switch {
				case e.Kind == trace.ProcessPaused:
					client = e.Client
					node = e.Node
					until = e.At + e.Pause
					pauses++
				case e.Kind == trace.ProcessResumed:
					require.Equal(t, client, e.Client)
					require.Equal(t, node, e.Node)
					client = trace.None
					node = trace.None
				case e.At >= until:
				case client != trace.None && e.Kind.OfClient():
					require.NotEqual(t, client, e.Client, "seed %d: %v", seed, e)
				case node != trace.None && e.Kind.OfServer() && !slices.Contains(roleChanges, e.Kind):
					require.NotEqual(t, node, e.Node, "seed %d: %v", seed, e)
				}
			})
			require.Equal(t, int16(trace.None), node)
			require.Equal(t, int16(trace.None), client)
			return seed >= long.N[uint64](40, 400) && pauses > 20
		})
	}
}

// TestCrashedClientStartsFresh checks that a restarted client has new owners and numbers its connections from the
// start.
func TestCrashedClientStartsFresh(t *testing.T) {
	c := cluster.New(core.Default)
	s, _ := scenario.Find("swarm")
	crashes := 0
	seedtest.Find(t, 20_000, "completes enough client crashes", func(seed uint64) bool {
		var incarnations [trace.MaxClients]uint8
		writers := map[uint64][2]int{}
		var fresh [trace.MaxClients]bool
		play(c, s, seed, func(e *trace.Event) {
			switch {
			case e.Kind == trace.ClientCrashed:
				crashes++
				incarnations[e.Client]++
				fresh[e.Client] = true
			case e.Kind == trace.DialStarted && fresh[e.Client]:
				require.EqualValues(t, c.Params().Tuning.(*demux.Options).First+1, e.Conn)
				fresh[e.Client] = false
			case e.Kind == trace.FrameWritten && e.Frame == wire.OpAcquire:
				writer := [2]int{int(e.Client), int(incarnations[e.Client])}
				if earlier, ok := writers[e.Owner.N]; ok {
					require.Equal(t, earlier, writer, "seed %d", seed)
				}
				writers[e.Owner.N] = writer
			}
		})
		return crashes > long.N(5, 40)
	})
}

// TestOnlySomeScenariosViolate checks that the server violates an assumption in exactly the scenarios that declare it.
func TestOnlySomeScenariosViolate(t *testing.T) {
	c := cluster.New(core.Default)
	for i := range scenario.All {
		s := &scenario.All[i]
		violated := 0
		seedtest.Find(t, 1000, "breaks an assumption in "+s.Name, func(seed uint64) bool {
			play(c, s, seed, func(e *trace.Event) {
				if e.Fault.Row().Breaks != "" {
					require.Equal(t, s.Breaks, e.Fault)
					violated++
				}
			})
			return seed >= long.N[uint64](8, 100) && (s.Breaks == fault.None || violated > 0)
		})
	}
}

// roleChanges can happen to a node while it is paused.
var roleChanges = []trace.Kind{trace.LeaderChanged, trace.NodeSteppedDown, trace.NodeCrashed, trace.NodeRestarted}
