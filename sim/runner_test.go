package sim

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/sim/adapter/core"
	"ticketing/sim/internal/cluster"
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

func (d *deaf) Reset(o demux.Options) {
	d.read = 0
	d.Core.Reset(o)
}

func newDeaf(o demux.Options) (demux.Core, error) {
	m, err := demux.New(o)
	return &deaf{Core: m}, err
}

func TestFingerprint(t *testing.T) {
	require.Equal(t, Fingerprint(), fingerprint(NewRunner(nil)))
	require.NotEqual(t, Fingerprint(), fingerprint(NewRunner(core.New(newDeaf))))
}

func TestHooksChangeNothing(t *testing.T) {
	r := NewRunner(nil)
	want, err := r.Run(1, Config{})
	require.NoError(t, err)
	var dump bytes.Buffer
	steps, events := int64(0), 0
	got, err := r.Run(1, Config{Event: func(*trace.Event) { events++ }, Step: func(c *cluster.Cluster) {
		if steps++; steps == 5 {
			c.Dump(&dump)
		}
	}})
	require.NoError(t, err)
	require.Equal(t, want, got)
	require.Equal(t, want.Steps+1, steps, "the last call is for the end")
	require.Greater(t, events, int(steps))
	require.Contains(t, dump.String(), " after step 5 at ")
}

func TestCounters(t *testing.T) {
	r := NewRunner(nil)
	none := r.TakeProbes()
	for seed := range uint64(20) {
		_, err := r.Run(seed, Config{Scenario: "calm"})
		require.NoError(t, err)
	}
	require.Positive(t, r.TakeProbes()["pacing/waits"])
	require.Equal(t, none, r.TakeProbes())
	require.EqualValues(t, 10_000, Covered(Spec{Scenario: Mix}, "server.drop-reply"))
	require.Zero(t, Covered(Spec{Scenario: "calm"}, "server.drop-reply"))
	require.Zero(t, Covered(Spec{Scenario: Mix}, "held-grant/below-mark"))
	require.EqualValues(t, 10_000, Covered(Spec{Scenario: "byzantine"}, "held-grant/below-mark"))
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
func (r *restless) Reset(demux.Options)                   { r.now = 0 }

func TestClusterMustBecomeQuiescent(t *testing.T) {
	r := NewRunner(core.New(func(demux.Options) (demux.Core, error) { return &restless{}, nil }))
	res, err := r.Run(1, Config{Scenario: "calm", Checks: CheckLinearizability})
	require.NoError(t, err)
	require.Equal(t, Violation, res.Verdict)
	require.Equal(t, Quiescence, res.Property)
	require.NotEmpty(t, res.Evidence)
	require.GreaterOrEqual(t, res.At, r.cluster.Params().QuiescentBy)
}
