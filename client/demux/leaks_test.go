package demux

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Leaks detects tables that contradict each other or exceed their limits.
func TestLeaksDetectsCorruption(t *testing.T) {
	busy := func() *Machine {
		m, err := New(Options{Addrs: []string{"a:1"}})
		require.NoError(t, err)
		for op := OpID(1); op <= 6; op += 2 {
			m.Step(0, &Input{Kind: InputAcquire, Op: op, Key: "k", Wait: 1, Lease: 1})
			m.Step(0, &Input{Kind: InputRelease, Op: op + 1, Key: "k", Token: uint64(op)})
		}
		m.hold("k", 7, 1)
		m.hold("k", 8, 1)
		for _, op := range []OpID{3, 4} {
			m.Step(0, &Input{Kind: InputCancel, Op: op})
		}
		m.Step(0, &Input{Kind: InputRelease, Op: 9, Key: "k", Token: 7})
		return m
	}
	require.Zero(t, busy().Leaks())
	require.Zero(t, new(Machine).Leaks())
	for name, corrupt := range map[string]func(m *Machine){
		"requests":          func(m *Machine) { m.pending.reqs.free = nil },
		"no timer":          func(m *Machine) { m.pending.disarm(m.pending.all.head(acquires)) },
		"callers":           func(m *Machine) { m.pending.calls.add(call{}) },
		"grants":            func(m *Machine) { m.held.grants.add(grant{}) },
		"request index":     func(m *Machine) { m.pending.byID.n++ },
		"acquire index":     func(m *Machine) { m.pending.acquireByOp.n-- },
		"call index":        func(m *Machine) { m.pending.callByOp.n-- },
		"grant index":       func(m *Machine) { m.held.byID.n++ },
		"too many held":     func(m *Machine) { m.opts.MaxHeld = m.held.len() - 1 },
		"too many calls":    func(m *Machine) { m.opts.MaxReleases = 1 },
		"held slots":        func(m *Machine) { m.pending.heldCalls-- },
		"too many acquires": func(m *Machine) { m.opts.MaxAcquires = m.pending.all.len(acquires) - 1 },
		"too many orphans":  func(m *Machine) { m.opts.MaxLane = -1 },
	} {
		m := busy()
		corrupt(m)
		require.Positive(t, m.Leaks(), name)
	}
}
