package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/sim/internal/scenario"
)

func TestChangedOptions(t *testing.T) {
	o := *scenario.Baseline().Tuning.(*demux.Options)
	require.Nil(t, changedOptions(o))

	o.MaxHeld, o.ConnectTimeout, o.Backoff.Own = 1, 250*time.Millisecond, demux.Backoff{Base: 1, Cap: 2}
	require.Equal(t, []string{"MaxHeld=1", "ConnectTimeout=250ms", "Backoff.Own=1ns..2ns"}, changedOptions(o))

	require.Equal(t, []string{"default options"}, changedOptions(demux.Options{Jitter: 7}))
	require.Equal(t, []string{"default options", "MaxHeld=1"}, changedOptions(demux.Options{MaxHeld: 1}))
}
