package core_test

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/internal/scenario"
)

var seeds = flag.Uint64("seeds", 300, "number of seeds for each variant of the core")

// otherPolicy is the core with other jitter, a tripled back-off, and the returns of a step in reverse order.
type otherPolicy struct{ *core.Client }

func retune(tuning any) *demux.Options {
	o, _ := tuning.(*demux.Options).WithDefaults() // only the addresses are missing
	o.Jitter += 0xd1ce
	all := &o.Backoff
	for _, b := range []*demux.Backoff{
		&all.Moved, &all.NoLeader, &all.NotActive, &all.Auth, &all.Broken, &all.Lost, &all.Own,
	} {
		b.Base = min(3*b.Base, time.Hour)
		b.Cap = min(3*b.Cap, time.Hour)
	}
	return &o
}

func (c otherPolicy) Start(now trace.Time, s *adapter.Setup) error {
	retuned := *s
	retuned.Tuning = retune(s.Tuning)
	return c.Client.Start(now, &retuned)
}

// Step also moves the returns behind the I/O. Only that of Close stays last.
func (c otherPolicy) Step(now trace.Time, in *adapter.Input) ([]adapter.Effect, error) {
	effects, err := c.Client.Step(now, in)
	var others, returns []adapter.Effect
	for _, e := range effects {
		switch {
		case e.Kind != adapter.Return:
			others = append(others, e)
		case e.Outcome == trace.Closed:
			returns = append(returns, e)
		default:
			returns = slices.Insert(returns, 0, e)
		}
	}
	return append(others, returns...), err
}

// requireNoAlarm runs the clients of a with all checks.
func requireNoAlarm(t *testing.T, a *adapter.Adapter) {
	r := sim.NewRunner(a)
	for seed := range *seeds {
		res, err := r.Run(seed, sim.Config{})
		require.NoError(t, err)
		if s, _ := scenario.Find(res.Scenario); res.Verdict != sim.Pass && res.Property != s.Breaks {
			t.Errorf("seed %d of %s: %v of %s: %q", seed, s.Name, res.Verdict, res.Property, res.Evidence)
		}
	}
}

// The checks demand nothing of the choices that the protocol leaves to a client.
func TestOtherPolicyRaisesNoAlarm(t *testing.T) {
	requireNoAlarm(t, &adapter.Adapter{
		New:    func() adapter.Client { return otherPolicy{core.Default.New().(*core.Client)} },
		Traits: func(tuning any) trace.Traits { return core.Traits(retune(tuning)) },
	})
}

// minimal is the core without any optional interface, call or detail.
type minimal struct{ adapter.Client }

func (c minimal) Step(now trace.Time, in *adapter.Input) ([]adapter.Effect, error) {
	if in.Kind == adapter.Cancel || in.Kind == adapter.Shutdown || in.Deadline != 0 {
		return nil, fmt.Errorf("unsupported input %+v", in)
	}
	effects, err := c.Client.Step(now, in)
	for i := range effects {
		e := &effects[i]
		e.Reason, e.Cause, e.Resent, e.Tries, e.Lease = 0, 0, false, 0, 0
	}
	return effects, err
}

func TestMinimalClientRaisesNoAlarm(t *testing.T) {
	requireNoAlarm(t, &adapter.Adapter{
		New: func() adapter.Client { return minimal{core.Default.New()} },
		Traits: func(tuning any) trace.Traits {
			traits := core.Traits(tuning)
			traits.Cancel, traits.Deadlines = false, false
			traits.Shutdown, traits.RepeatedRelease = false, false
			return traits
		},
	})
}
