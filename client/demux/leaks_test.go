package demux

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// FindLeak names tables that contradict each other or exceed their limits.
func TestFindLeakNamesCorruption(t *testing.T) {
	busy := func() *Machine {
		m, err := New(Options{Addrs: []string{"a:1"}})
		require.NoError(t, err)
		for op := OpID(1); op <= 6; op += 2 {
			m.Step(0, &Input{Kind: InputAcquire, Op: op, Key: "k", Wait: 1, Lease: 1})
			m.Step(0, &Input{Kind: InputRelease, Op: op + 1, Key: "k", Token: uint64(op)})
		}
		m.hold("k", 7, second)
		m.hold("k", 8, second)
		m.Step(0, &Input{Kind: InputRelease, Op: 9, Key: "k", Token: 7})
		for _, op := range []OpID{3, 4} { // This frees one request's slot, and leaves a release without a call.
			m.Step(0, &Input{Kind: InputCancel, Op: op})
		}
		return m
	}
	require.Nil(t, busy().FindLeak())
	require.Nil(t, new(Machine).FindLeak())
	for problem, corrupt := range map[string]func(m *Machine){
		"pending.reqs":              func(m *Machine) { m.pending.reqs.free = nil },
		"without a timer":           func(m *Machine) { m.pending.disarm(m.pending.all.head(acquires)) },
		"pending.callByOp counts 3": func(m *Machine) { m.pending.calls.add(call{}) },
		"held.grants":               func(m *Machine) { m.held.grants.add(grant{}) },
		"pending.byID":              func(m *Machine) { m.pending.byID.n++ },
		"pending.acquireByOp":       func(m *Machine) { m.pending.acquireByOp.n-- },
		"pending.callByOp counts 2": func(m *Machine) { m.pending.callByOp.n-- },
		"held.byID":                 func(m *Machine) { m.held.byID.n++ },
		"MaxHeld":                   func(m *Machine) { m.opts.MaxHeld = m.held.len() - 1 },
		"beyond its expiry":         func(m *Machine) { m.pending.reqs.at(m.pending.findRelease("k", 3)).expiry-- },
		"pending.background":        func(m *Machine) { m.pending.background++ },
		"MaxAcquires":               func(m *Machine) { m.opts.MaxAcquires = m.pending.all.len(acquires) - 1 },
		"cancelledByKey":            func(m *Machine) { m.cancelledByKey["k"] = 0 },
		"MaxLane":                   func(m *Machine) { m.opts.MaxLane = -1 },
	} {
		m := busy()
		corrupt(m)
		require.NotNil(t, m.FindLeak(), problem)
		require.Contains(t, m.FindLeak().Problem, problem)
	}

	const problem = "waits for a connection without a timer"
	for s, want := range [...]Leak{
		acquires: {Problem: problem, Key: "k", Op: 1, Owner: 1},
		releases: {Problem: problem, Key: "k", Token: 1},
	} {
		m := busy()
		m.pending.disarm(m.pending.all.head(side(s)))
		require.Equal(t, &want, m.FindLeak())
	}
}
