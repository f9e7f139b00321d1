package cluster_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim/adapter/core"
	"ticketing/sim/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/simtest/long"
)

// TestDump checks that a dump shows every part of the cluster, leaves the state unchanged and omits the secret.
func TestDump(t *testing.T) {
	c := cluster.New(core.Default)
	var seen bytes.Buffer
	for i := range scenario.All {
		s := &scenario.All[i]
		for seed := range long.N[uint64](2, 10) {
			var src choice.Seeded
			src.Reset(seed)
			p := s.Draw(&src, core.Default, short)
			c.Reset(&p, &src)
			for c.Step() {
				if c.Steps()%7 != 0 {
					continue
				}
				before := c.AppendState(nil)
				c.Dump(&seen)
				require.Equal(t, before, c.AppendState(nil))
			}
		}
	}
	text := seen.String()
	for _, part := range []string{"cluster after step 7 at ", "scenario calm", "timer of client 0",
		"\nserver leader=", "\n  lock a {Held:true", " Queue:[{Key:", "\n  node 0 {Up:true", "\n  session ",
		"\nnetwork ", "\n  connection ", " bytes in flight", "\nclient 0 clock=", "\n  tables {Acquires:1 ",
		"\n  connection 1 closed=false", "\n  caller 0 holding"} {
		require.True(t, strings.Contains(text, part), "no %q", part)
	}
	require.False(t, strings.Contains(text, cluster.Secret))
	require.False(t, strings.Contains(text, "%!"))
}
