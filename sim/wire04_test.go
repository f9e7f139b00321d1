package sim_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/simtest/long"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/spec"
)

func TestWire04PassesACorrectClient(t *testing.T) {
	var read [wire.OpKeySet]int
	tryLocks := 0
	oddNonce := false
	config := sim.Config{Ops: long.N(40, 0), Event: func(e *trace.Event) {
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
	defer func() { t.Logf("%d try-locks; replies by op: %v", tryLocks, read) }()
	seedtest.Find(t, 5000, "completes the set of replies, bad frames and try-locks", func(seed uint64) bool {
		res, err := r.Run(seed, config)
		require.NoError(t, err)
		require.False(t, res.Fails(), "seed %d: %s: %v", seed, res.ID(), res.Evidence)
		return seed >= long.N[uint64](64, 500) &&
			tryLocks > 0 && read[wire.OpNone] > 0 && !slices.Contains(read[wire.OpGranted:], 0)
	})
}

func TestWire04ReportsBugsUnderTheirRule(t *testing.T) {
	for _, rule := range []string{"match", "notice", "backoff", "fatal", "unmatched", "no-resend"} {
		requireReport04(t, rule, spec.Mix, rule)
	}
}

func TestWire04ReportsBrokenAssumptions(t *testing.T) {
	for scenario, assumption := range map[string]string{
		"token-from-backup": "a-token", "grant-by-old-leader": "a-lease", "grant-after-denial": "a-final",
		"unfinished-line": "a-line",
	} {
		requireReport04(t, "", scenario, assumption)
	}
}

// requireReport04 requires that some run of a client04 with a bug violates property.
func requireReport04(t *testing.T, bug, scenario, property string) {
	r := sim.NewRunner(adapter04(bug))
	seedtest.Find(t, 10_000, "violates "+property, func(seed uint64) bool {
		res, err := r.Run(seed, sim.Config{Scenario: scenario, Ops: 40, FailFast: true})
		require.NoError(t, err)
		return res.Property == property
	})
}

func TestWire04RefusesAnEvenCluster(t *testing.T) {
	_, err := sim.NewRunner(adapter04("")).Run(1, sim.Config{Nodes: 2})
	require.ErrorContains(t, err, "1, 3 or 5 nodes")
}
