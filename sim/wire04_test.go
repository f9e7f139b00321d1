package sim_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/simtest/long"
	"ticketing/sim/spec"
)

func TestWire04PassesACorrectClient(t *testing.T) {
	var read [wire.OpKeySet]int
	tryLocks := 0
	oddNonce := false
	config := sim.Config{Event: func(e *trace.Event) {
		if e.Kind == trace.ReplyRead {
			read[e.Frame]++
		}
		if e.Kind == trace.FaultInjected && e.Fault == fault.OddNonce {
			oddNonce = true
		} else if e.Kind == trace.ReplyWritten && oddNonce {
			oddNonce = false
			require.Contains(t, e.String(), `, as "TCKCLI3`, "an odd challenge shows its bytes")
		}
		if e.Kind == trace.RequestRead && e.Frame == wire.OpAcquire && e.Wait == 0 {
			tryLocks++
		}
	}}

	r := sim.NewRunner(adapter04(""))
	for seed := range long.N[uint64](150, 500) {
		res, err := r.Run(seed, config)
		require.NoError(t, err)
		require.False(t, res.Fails(), "seed %d: %s: %v", seed, res.ID(), res.Evidence)
	}
	require.Positive(t, tryLocks)
	require.Positive(t, read[wire.OpNone])
	require.NotContains(t, read[wire.OpGranted:], 0)
}

func TestWire04ReportsBugsUnderTheirRule(t *testing.T) {
	for _, rule := range []string{"match", "notice", "backoff", "fatal", "unmatched", "no-resend"} {
		require.True(t, reports04(t, rule, spec.Mix, rule), rule)
	}
}

func TestWire04ReportsBrokenAssumptions(t *testing.T) {
	for scenario, assumption := range map[string]string{
		"token-from-backup": "a-token", "grant-by-old-leader": "a-lease", "grant-after-denial": "a-final",
		"unfinished-line": "a-line",
	} {
		require.True(t, reports04(t, "", scenario, assumption), scenario)
	}
}

// reports04 returns whether one of the first runs of a client04 with a bug violates property.
func reports04(t *testing.T, bug, scenario, property string) bool {
	r := sim.NewRunner(adapter04(bug))
	for seed := range uint64(500) {
		res, err := r.Run(seed, sim.Config{Spec: sim.Spec{Scenario: scenario}})
		require.NoError(t, err)
		if res.Property == property {
			return true
		}
	}
	return false
}

func TestWire04RefusesAnEvenCluster(t *testing.T) {
	_, err := sim.NewRunner(adapter04("")).Run(1, sim.Config{Spec: sim.Spec{Nodes: 2}})
	require.ErrorContains(t, err, "1, 3 or 5 nodes")
}
