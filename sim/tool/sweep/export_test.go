package sweep

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/session"
)

// MustReplay runs a replay file, and fails the test on an error.
func MustReplay(t *testing.T, s *session.Session, f *replay.File) session.Account {
	r, err := s.Investigate(t.Context(), session.Request{File: f})
	require.NoError(t, err)
	return r
}

// PlanOf returns a Plan with one worker that prints nothing.
func PlanOf(dir string, s sim.Spec, flags Flags, in Inputs) *Plan {
	return &Plan{
		Spec: s, Flags: flags, Dir: dir, Workers: 1, Watcher: phaseWatcher(func(Phase) {}),
		Load: func() (Inputs, error) { return in, nil },
	}
}

// A phaseWatcher is called at the start of each phase.
type phaseWatcher func(Phase)

func (w phaseWatcher) Begin(p Phase, _ *Result) { w(p) }
func (phaseWatcher) Update(*Result)             {}
func (phaseWatcher) Shrunk(_, _ int)            {}
