package session_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter/core"
	"ticketing/sim/simtest/long"
	"ticketing/sim/tool/session"
	"ticketing/sim/tool/sweep"
)

var shortRun = sim.Spec{Scenario: "calm", Ops: 32}

// An unruly core ignores acquires once its bug has struck.
type unruly struct {
	demux.Core
	bug        string
	struck     bool
	stale      bool // it starts with a timer that is due
	kept, read []byte
	steps      int
	counter    *int // equals steps, unless another core counts in it too
}

func (u *unruly) Deadline() demux.Time {
	if u.stale {
		return 0
	}
	return u.Core.Deadline()
}

func (u *unruly) CopyFrom(src demux.Core) {
	u.Core.CopyFrom(src.(*unruly).Core)
	u.struck = u.bug == "CopyFrom"
	u.steps, u.counter = src.(*unruly).steps, src.(*unruly).counter
}

func (u *unruly) Step(now demux.Time, in *demux.Input) []demux.Effect {
	u.stale = false
	switch u.bug {
	case "keeps Input.Data":
		u.struck = u.struck || !bytes.Equal(u.kept, u.read)
		u.kept, u.read = in.Data, bytes.Clone(in.Data)
	case "shares with the original":
		u.struck = u.struck || *u.counter != u.steps
		u.steps++
		*u.counter++
	case "overwrites Input.Data":
		defer clear(in.Data)
	}
	if u.struck && in.Kind == demux.InputAcquire {
		return nil
	}
	return u.Core.Step(now, in)
}

func TestClientIsBlamed(t *testing.T) {
	for _, bug := range []string{"CopyFrom", "shares with the original", "keeps Input.Data", "overwrites Input.Data"} {
		t.Run(bug, func(t *testing.T) {
			a := core.New(func(o demux.Options) (demux.Core, error) {
				m, err := demux.New(o)
				return &unruly{Core: m, bug: bug, counter: new(int)}, err
			})
			seeds := sweep.Range{To: 4}
			total, _ := sweep.Run(t.Context(), sweep.Options{Spec: shortRun, Seeds: seeds, Workers: 1, Adapter: a})
			require.NotEmpty(t, total.Findings)
			for _, f := range total.Findings {
				require.Equal(t, sim.Violation, f.Example.Verdict)
				require.Contains(t, strings.Join(f.Example.Evidence, "\n"), bug)
			}
			found := total.Findings[0].Example

			run := investigate(t, session.New(a), session.Request{Seen: session.Seen(&found), Record: true})
			if bug == "keeps Input.Data" { // The run breaks a rule by itself, and only repetitions show the reason.
				require.Equal(t, "order", found.Property)
				found.Evidence = found.Evidence[:len(found.Evidence)-1]
			}
			require.Equal(t, found.Evidence, run.Result.Evidence)
			require.Equal(t, session.StillFails, mustReplay(t, session.New(a), run.File).State)
		})
	}
}

// Exact repetitions of a seed cannot expose what only another seed leaves behind.
func TestPackageVariableIsFound(t *testing.T) {
	var previous string // the options of the latest core
	a := core.New(func(o demux.Options) (demux.Core, error) {
		options := fmt.Sprint(o)
		stale := previous != "" && previous != options
		previous = options
		m, err := demux.New(o)
		return &unruly{Core: m, stale: stale}, err
	})
	spec := sim.Spec{Scenario: "calm", Ops: 8, Clients: 1}
	res, err := session.New(a).Run(1, sim.Config{Spec: spec, Repeat: true})
	require.NoError(t, err)
	require.Equal(t, "client-determinism", res.ID())
	require.Contains(t, res.Evidence[0], "follows other simulations")
}

func TestSimulatorIsBlamed(t *testing.T) {
	s := session.New(nil)
	res, err := s.Run(1, sim.Config{Spec: shortRun})
	require.NoError(t, err)
	second := res
	second.Hash++
	differing := session.Compare(res, second)
	require.Equal(t, "client-determinism:two-runs-differ", differing.ID())
	run := investigate(t, s, session.Request{Seen: session.Seen(&differing), Confirm: true})
	require.Equal(t, sim.InternalError, run.Result.Verdict)

	// The clients cannot know that only the first run has callers who cancel.
	fickle, cancel := *core.Default, true
	fickle.Traits = func(tuning any) trace.Traits {
		traits := core.Traits(tuning)
		traits.Cancel = cancel
		return traits
	}
	res, err = session.New(&fickle).Run(1, sim.Config{
		Scenario: "cancel-storm", Repeat: true, Start: func(*trace.Header) { cancel = false },
	})
	require.NoError(t, err)
	require.Equal(t, "nondeterminism", res.ID(), res.Evidence)
}

func TestRepeatChangesNothingForCorrectClient(t *testing.T) {
	slow := *core.Default
	slow.Cost = 100 // one repetition of each kind
	s := session.New(&slow)
	seed := uint64(0)
	for scenario := range sim.Scenarios {
		seed++
		spec := sim.Spec{Scenario: scenario, Ops: long.N(32, 0)}
		once, err := s.Run(seed, sim.Config{Spec: spec, FailFast: true})
		require.NoError(t, err)
		repeated, err := s.Run(seed, sim.Config{Spec: spec, Repeat: true})
		require.NoError(t, err)
		require.Equal(t, once, repeated)
	}
}

// Any earlier seed may have left state in a package variable, and no repetition has to run that seed.
func TestViolationThatDoesNotRecurIsTheClients(t *testing.T) {
	s := session.New(nil)
	res, err := s.Run(1, sim.Config{Spec: shortRun})
	require.NoError(t, err)
	res.Verdict, res.Property = sim.Violation, "recovers"
	res = investigate(t, s, session.Request{Seen: session.Seen(&res), Confirm: true}).Result
	require.Equal(t, "client-determinism:only-within-the-sweep", res.ID())
	require.False(t, session.Reproducible(&res))
}
