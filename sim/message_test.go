package sim_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/spec"
)

// A buggyGuest is a coreAsGuest with a bug in its Step. Like a real guest, it has a log and stacks, and cannot
// attribute its requests.
type buggyGuest struct {
	adapter.Client
	step buggyStep
}

type buggyStep func(c adapter.Client, now trace.Time, in *adapter.Input) ([]adapter.Effect, error)

func (g buggyGuest) Step(now trace.Time, in *adapter.Input) ([]adapter.Effect, error) {
	return g.step(g.Client, now, in)
}

func (buggyGuest) TakeLog() []string { return nil }

func (buggyGuest) Stacks() []string { return slices.Repeat([]string{"  at waitForever"}, 100) }

// evidenceOf returns the evidence of the first run in which a guest with the given bug violates the property.
func evidenceOf(t *testing.T, property, faults string, step buggyStep) (evidence string) {
	a := *guestAdapter()
	newClient := a.New
	a.New = func() adapter.Client { return buggyGuest{newClient(), step} }
	r := sim.NewRunner(&a)
	seedtest.Find(t, 200, "violates "+property, func(seed uint64) bool {
		s := sim.Spec{Scenario: "calm", Ops: 32, Keys: 1, Callers: 4}
		require.NoError(t, s.Set("faults", faults))
		res, err := r.Run(seed, sim.Config{Spec: s})
		require.NoError(t, err)
		evidence = strings.Join(res.Evidence, "\n")
		return res.Property == property
	})
	return evidence
}

func TestStuckGuestShowsItsStacks(t *testing.T) {
	for property, step := range map[string]buggyStep{
		adapter.PropertyHang: func(adapter.Client, trace.Time, *adapter.Input) ([]adapter.Effect, error) {
			return nil, &trace.Failure{Property: adapter.PropertyHang}
		},
		adapter.PropertyReports: func(adapter.Client, trace.Time, *adapter.Input) ([]adapter.Effect, error) {
			return nil, &trace.Failure{Property: adapter.PropertyReports, Omission: true}
		},
		"returns": func(adapter.Client, trace.Time, *adapter.Input) ([]adapter.Effect, error) { return nil, nil },
	} {
		evidence := evidenceOf(t, property, "others=0", step)
		require.Regexp(t, `the goroutines of client \d are waiting here:\n  at waitForever\n`, evidence)
		require.Contains(t, evidence, "20 more lines are omitted; run --stacks prints them")
	}
}

func TestWrongLeaseIsSuspected(t *testing.T) {
	evidence := evidenceOf(t, "no-resend", "others=0",
		func(c adapter.Client, now trace.Time, in *adapter.Input) ([]adapter.Effect, error) {
			in.Lease = 1000
			return c.Step(now, in)
		})
	require.Contains(t, evidence, "frames are attributed to calls by their key and lease")
	require.NotContains(t, evidence, "waitForever", "stacks do not explain a wrong action")
}

func TestCrashOnInvalidCallSaysSo(t *testing.T) {
	crash := &trace.Failure{Property: adapter.PropertyPanic, Notes: []string{"ValueError"}}
	crashAtOnce := func(adapter.Client, trace.Time, *adapter.Input) ([]adapter.Effect, error) { return nil, crash }
	require.Regexp(t, `^ValueError\nthe pending acquire by caller \d of client \d is invalid on purpose`,
		evidenceOf(t, adapter.PropertyPanic, "caller.bad-argument=1,others=0", crashAtOnce))
	require.Equal(t, "ValueError", evidenceOf(t, adapter.PropertyPanic, "others=0", crashAtOnce))
}

// A restlessClient wakes up every minute, and never finishes a call.
type restlessClient struct {
	adapter.Client
	now trace.Time
}

func (c *restlessClient) Step(now trace.Time, _ *adapter.Input) ([]adapter.Effect, error) {
	c.now = now
	return nil, nil
}

func (c *restlessClient) Deadline() trace.Time { return c.now + 60*trace.Second }

func TestQuiescenceNamesOpenCalls(t *testing.T) {
	a := *guestAdapter()
	newClient := a.New
	a.New = func() adapter.Client { return &restlessClient{Client: newClient()} }
	// The invariants would report the calls long before the run's end.
	s := sim.Spec{Scenario: "calm", Ops: 32, Clients: 1, Callers: 6, Checks: spec.CheckLinearizability}
	seedtest.Find(t, 200, "leaves every caller waiting", func(seed uint64) bool {
		res, err := sim.NewRunner(&a).Run(seed, sim.Config{Spec: s})
		require.NoError(t, err)
		require.Equal(t, "quiescence", res.Property)
		require.Regexp(t, `^these calls have not returned: the acquire by caller \d of client 0`, res.Evidence[1])
		return strings.Contains(res.Evidence[1], "the acquire by caller 3 of client 0, 2 more")
	})
}

func TestTitleOfPanic(t *testing.T) {
	r := sim.NewRunner(core.New(func(o demux.Options) (demux.Core, error) {
		core, err := demux.New(o)
		return &faulty{Core: core, property: adapter.PropertyPanic}, err
	}))
	res, err := r.Run(1, sim.Config{Scenario: "calm"})
	require.NoError(t, err)
	require.Regexp(t, `^The client panicked in \S+/demux\.\(\*Machine\)\.\w+: demux: .+\.$`, res.Title())
}
