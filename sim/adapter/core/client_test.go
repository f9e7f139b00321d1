package core_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
)

// TestEnumerationsMatchCore justifies the numeric conversions from package demux to packages trace and adapter.
func TestEnumerationsMatchCore(t *testing.T) {
	for o := range demux.Closed + 1 {
		require.Equal(t, o.String(), trace.Outcome(o).String())
	}
	for c := range demux.CauseClosed + 1 {
		require.Equal(t, c.String(), trace.Cause(c).String())
	}
	for r := range demux.ReasonLost + 1 {
		require.Equal(t, r.String(), trace.Reason(r).String())
	}

	for from, to := range map[adapter.InputKind]demux.InputKind{
		adapter.Acquire:  demux.InputAcquire,
		adapter.Release:  demux.InputRelease,
		adapter.Cancel:   demux.InputCancel,
		adapter.Shutdown: demux.InputClose,
		adapter.Opened:   demux.InputOpened,
		adapter.Received: demux.InputReceived,
		adapter.Wrote:    demux.InputWrote,
		adapter.Ended:    demux.InputClosed,
		adapter.Tick:     demux.InputTick,
	} {
		require.EqualValues(t, from, to)
	}
	for from, to := range map[demux.EffectKind]adapter.EffectKind{
		demux.EffectDial:     adapter.Dial,
		demux.EffectWrite:    adapter.Write,
		demux.EffectClose:    adapter.Close,
		demux.EffectComplete: adapter.Return,
	} {
		require.EqualValues(t, from, to)
	}
}
