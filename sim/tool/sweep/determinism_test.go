package sweep_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter/core"
	"ticketing/sim/simtest/long"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/sweep"
)

var shortRun = sim.Spec{Scenario: "calm", Ops: 32}

// An unruly core ignores acquires once its bug has struck.
type unruly struct {
	demux.Core
	bug        string
	struck     bool
	stale      bool // it has a timer from an earlier simulation
	kept, read []byte
}

func (u *unruly) Reset(o demux.Options) {
	u.Core.Reset(o)
	u.struck = u.bug == "Reset"
	u.stale = u.bug == "incomplete Reset"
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
}

func (u *unruly) Step(now demux.Time, in *demux.Input) []demux.Effect {
	u.stale = false
	switch u.bug {
	case "keeps Input.Data":
		u.struck = u.struck || !bytes.Equal(u.kept, u.read)
		u.kept, u.read = in.Data, bytes.Clone(in.Data)
	case "overwrites Input.Data":
		defer clear(in.Data)
	}
	if u.struck && in.Kind == demux.InputAcquire {
		return nil
	}
	return u.Core.Step(now, in)
}

func TestClientIsBlamed(t *testing.T) {
	for _, bug := range []string{"Reset", "incomplete Reset", "CopyFrom", "keeps Input.Data", "overwrites Input.Data"} {
		t.Run(bug, func(t *testing.T) {
			a := core.New(func(o demux.Options) (demux.Core, error) {
				m, err := demux.New(o)
				return &unruly{Core: m, bug: bug}, err
			})
			seeds := sweep.Range{To: 4}
			total := run(sweep.Options{Spec: shortRun, Seeds: seeds, Workers: 1, Adapter: a})
			require.NotEmpty(t, total.Findings)
			for _, f := range total.Findings {
				require.Equal(t, sim.Violation, f.Example.Verdict)
				require.Contains(t, strings.Join(f.Example.Evidence, "\n"), bug)
			}
			found := total.Findings[0].Example

			file, res, err := replay.Record(sweep.NewSession(a), found.Seed, sweep.ConfigOf(&found))
			require.NoError(t, err)
			if bug == "keeps Input.Data" { // The run breaks a rule by itself, and only repetitions show the reason.
				require.Equal(t, "order", found.Property)
				found.Evidence = found.Evidence[:len(found.Evidence)-1]
			}
			require.Equal(t, found.Evidence, res.Evidence)
			require.Equal(t, sweep.StillFails, sweep.NewSession(a).Replay(file, false).State)
		})
	}
}

// A worn core has a bug that shows in some runs, and from then on in all, because Reset does not undo it.
type worn struct {
	demux.Core
	broken bool
}

func (w *worn) CopyFrom(src demux.Core) { w.Core.CopyFrom(src.(*worn).Core) }

func (w *worn) Step(now demux.Time, in *demux.Input) []demux.Effect {
	effects := w.Core.Step(now, in)
	for i := range effects {
		e := &effects[i]
		if w.broken && e.Outcome == demux.Granted {
			e.Token++
		}
		w.broken = w.broken || e.Outcome == demux.TimedOut
	}
	return effects
}

func TestRuleComesBeforeDeterminism(t *testing.T) {
	a := core.New(func(o demux.Options) (demux.Core, error) {
		m, err := demux.New(o)
		return &worn{Core: m}, err
	})
	a.Cost = 100 // for few repetitions and little shrinking
	total := run(sweep.Options{
		Spec: sim.Spec{Scenario: "calm", Ops: 16}, Seeds: sweep.Range{To: 100}, Workers: 1, Adapter: a,
	})
	findings := sweep.Ranked(total.Findings)
	require.Equal(t, "client-determinism", findings[len(findings)-1].Example.Property)
	first := findings[0].Example
	require.Equal(t, "match", first.Property)

	// The recording is not misled by what earlier runs have left in the clients.
	s := sweep.NewSession(a)
	for range 2 {
		_, res, err := replay.Record(s, first.Seed, sweep.ConfigOf(&first))
		require.NoError(t, err)
		require.Equal(t, first.Step, res.Step)
	}

	// Nor is the shrinker. Its small budget does not shorten every failure, so look for one that it does.
	seedtest.Find(t, 300, "has a failure that shrinks", func(seed uint64) bool {
		_, res := record(t, sweep.NewSession(a), seed, shortRun)
		if !res.Fails() {
			return false
		}
		file, _, err := replay.Record(s, seed, sweep.ConfigOf(&res))
		require.NoError(t, err)
		short, _, err := s.Shrink(t.Context(), file)
		require.NoError(t, err)
		_, fresh, _ := short.Replay(sweep.NewSession(a), sim.Config{})
		require.True(t, short.Expects(fresh), "the shrunk run must also fail with new clients")
		return short.Step < file.Step
	})
}

func TestSimulatorIsBlamed(t *testing.T) {
	s := sweep.NewSession(nil)
	res, err := s.Run(1, sim.Config{Spec: shortRun})
	require.NoError(t, err)
	res.Hash++
	require.Equal(t, sim.InternalError, s.CheckDeterminism(res).Verdict)

	// The clients cannot know that only the first run has callers who cancel.
	fickle, cancel := *core.Default, true
	fickle.Traits = func(tuning any) trace.Traits {
		traits := core.Traits(tuning)
		traits.Cancel = cancel
		return traits
	}
	res, err = sweep.NewSession(&fickle).Run(1, sim.Config{
		Spec: sim.Spec{Scenario: "cancel-storm"}, Repeat: true, Start: func(*trace.Header) { cancel = false },
	})
	require.NoError(t, err)
	require.Equal(t, "nondeterminism", res.ID(), res.Evidence)
}

func TestRepeatChangesNothingForCorrectClient(t *testing.T) {
	slow := *core.Default
	slow.Cost = 100 // one repetition of each kind
	s := sweep.NewSession(&slow)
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

// A client that is used again may fail because of any earlier seed, which no repetition has to hit.
func TestViolationThatDoesNotRecurIsTheClients(t *testing.T) {
	s := sweep.NewSession(nil)
	res, err := s.Run(1, sim.Config{Spec: shortRun})
	require.NoError(t, err)
	res.Verdict, res.Property = sim.Violation, "recovers"
	res = s.CheckDeterminism(res)
	require.Equal(t, "client-determinism:only-within-the-sweep", res.ID())
	require.False(t, sweep.Reproducible(&res))
}
