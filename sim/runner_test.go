package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/property"
	"ticketing/sim/simtest/long"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/spec"
	"ticketing/sim/summary"
)

// deaf is a client that drops every tenth input from the network.
type deaf struct {
	demux.Core
	read int
}

func (d *deaf) Step(now demux.Time, in *demux.Input) []demux.Effect {
	if in.Kind == demux.InputReceived {
		if d.read++; d.read%10 == 0 {
			cut := *in
			cut.Data = nil
			return d.Core.Step(now, &cut)
		}
	}
	return d.Core.Step(now, in)
}

func newDeaf(o demux.Options) (demux.Core, error) {
	m, err := demux.New(o)
	return &deaf{Core: m}, err
}

func TestHooksChangeNothing(t *testing.T) {
	r := NewRunner(nil)
	s := Spec{Ops: 40}
	want, err := r.Run(1, Config{Spec: s})
	require.NoError(t, err)
	events, crossings, inside := 0, 0, false
	r.Watch = func(inClient bool) {
		require.NotEqual(t, inside, inClient)
		inside = inClient
		crossings++
	}
	got, err := r.Run(1, Config{Spec: s, Event: func(*trace.Event) { events++ }})
	require.NoError(t, err)
	require.Equal(t, want, got)
	require.Greater(t, events, int(want.Steps))
	require.Positive(t, crossings)
	require.False(t, inside)
}

func TestOnlySandboxedClientsServeSeveralRuns(t *testing.T) {
	for sandboxed, want := range map[bool]int{false: 3, true: 1} {
		a, created := *core.Default, 0
		a.Sandboxed = sandboxed
		a.New = func() adapter.Client {
			created++
			return core.Default.New()
		}
		r := NewRunner(&a)
		for seed := range uint64(3) {
			_, err := r.Run(seed, Config{Scenario: "calm", Clients: 1, Ops: 2})
			require.NoError(t, err)
		}
		require.Equal(t, want, created, "sandboxed: %v", sandboxed)
	}
}

func TestCounters(t *testing.T) {
	r := NewRunner(nil)
	none, _ := r.TakeProbes()
	seedtest.Find(t, 1000, "hits the probe pacing/waits", func(seed uint64) bool {
		_, err := r.Run(seed, Config{Scenario: "calm", Ops: 32})
		require.NoError(t, err)
		hits, _ := r.TakeProbes()
		return hits["pacing/waits"] > 0
	})
	hits, examples := r.TakeProbes()
	require.Equal(t, none, hits)
	require.Empty(t, examples)
}

func TestText(t *testing.T) {
	for v := Pass; v <= InternalError; v++ {
		text, err := v.MarshalText()
		require.NoError(t, err)
		var again Verdict
		require.NoError(t, again.UnmarshalText(text))
		require.Equal(t, v, again)
	}
	require.Error(t, new(Verdict).UnmarshalText([]byte("none")))
	var h Hash
	require.NoError(t, h.UnmarshalText([]byte("00000000000000ff")))
	require.Equal(t, Hash(255), h)
	require.Error(t, h.UnmarshalText([]byte("ff")))
}

// restless is a client that does nothing, and always asks for a timer.
type restless struct{ now demux.Time }

func (r *restless) Step(now demux.Time, _ *demux.Input) []demux.Effect {
	r.now = now
	return nil
}
func (r *restless) Deadline() demux.Time                  { return r.now + 1e9 }
func (r *restless) AcquireOf(uint64) demux.OpID           { return 0 }
func (r *restless) CopyFrom(src demux.Core)               { *r = *src.(*restless) }
func (r *restless) AppendState(demux.Time, []byte) []byte { return nil }

func TestClusterMustBecomeQuiescent(t *testing.T) {
	r := NewRunner(core.New(func(demux.Options) (demux.Core, error) { return &restless{}, nil }))
	res, err := r.Run(1, Config{Scenario: "calm", Checks: spec.CheckLinearizability})
	require.NoError(t, err)
	require.Equal(t, Violation, res.Verdict)
	require.Equal(t, property.Quiescence, res.Property)
	require.NotEmpty(t, res.Evidence)
	require.GreaterOrEqual(t, res.At, r.cluster.Params().QuiescentIn)
}

// Going on after a failure finds more broken rules and keeps the verdict. Each of them can be shown alone.
func TestOneBrokenRuleHidesNoOther(t *testing.T) {
	hidden := 0
	s := Spec{Ops: long.N(40, 0)}
	runners := []*Runner{NewRunner(core.New(newDeaf)), NewRunner(core.New(demuxtest.New(demuxtest.BusyForTimedOut)))}
	seedtest.Find(t, 1000, "breaks another rule after its first failure", func(seed uint64) bool {
		for _, r := range runners {
			whole, err := r.Run(seed, Config{Spec: s})
			require.NoError(t, err)
			short, _ := r.Run(seed, Config{Spec: s, FailFast: true})
			require.Equal(t, short.ID(), whole.ID())
			require.Equal(t, short.Step, whole.Step)
			require.Equal(t, short.At, whole.At)
			if whole.Score.Broken != short.Score.Broken {
				hidden++
			}

			for _, id := range whole.Summary.Scorecard.With(summary.Broken, rule.Every) {
				alone, _ := r.Run(seed, Config{Ops: s.Ops, Checks: spec.Checks(rule.SetOf(id))})
				require.NotZero(t, alone.Failure.Rules&rule.SetOf(id), "seed %d, %s", seed, id)
				if alone.Steps == whole.Steps {
					require.Equal(t, whole.Hash, alone.Hash, "seed %d", seed)
				}
			}
		}
		return seed >= long.N[uint64](20, 100) && hidden > 0
	})
}
