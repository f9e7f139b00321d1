package network

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCutsSpread(t *testing.T) {
	for _, c := range []struct {
		cuts, total int
		want        []int
	}{
		{0, 3, []int{0, 1, 2}}, {5, 3, []int{0, 1, 2}}, {3, 101, []int{0, 50, 100}}, {1, 9, []int{0}},
		{2, 9, []int{0, 8}}, {3, 0, nil},
	} {
		n := Net{opts: Options{Cuts: c.cuts}}
		var got []int
		for variant := 1; variant <= n.numCuts(c.total); variant++ {
			got = append(got, n.cutAt(variant, c.total))
		}
		require.Equal(t, c.want, got)
	}
}

// A new fault needs an entry in faultProbes.
func TestEveryFaultHasAName(t *testing.T) {
	seen := map[string]Fault{}
	for c := range Fault(NumFaults) {
		require.NotEmpty(t, c.String(), "fault %d", c)
		require.NotContains(t, seen, c.String())
		seen[c.String()] = c
	}
}

func TestOptions(t *testing.T) {
	require.Equal(t, 65536, Options{}.withDefaults().Buffer)
	for _, o := range []Options{
		{Hosts: 65}, {Conns: -1}, {Conns: MaxConns + 1}, {StallMax: -1},
		{DelayMin: 5, DelayMax: 4}, {StallMin: 5, StallMax: 4},
		{Faults: Faults{FaultSplit: 32769}}, {Buffer: maxSize + 1}, {KeepAlive: maxTime + 1}, {Cuts: -2}, {Chunks: -1},
	} {
		require.Panics(t, func() { o.withDefaults() }, "%+v", o)
	}
}

func TestWriteFaults(t *testing.T) {
	for name, c := range map[string]struct {
		fault  Fault
		values []int
		want   string
	}{
		"short":           {FaultShortWrite, []int{3}, "dialer: wrote 2; acceptor: received as"},
		"short, no bytes": {FaultShortWrite, []int{1}, "dialer: wrote 0"},
		"error":           {FaultWriteError, []int{2}, "dialer: wrote 1 failed; acceptor: received a"},
		"error at once":   {FaultWriteError, []int{1}, "dialer: wrote 0 failed"},
		"error at end":    {FaultWriteError, []int{4}, "dialer: wrote 3 failed; acceptor: received ask"},
		"split": {FaultSplit, []int{1, 1},
			"dialer: wrote 3; acceptor: received a; acceptor: received s; acceptor: received k"},
		"trickle": {FaultTrickle, []int{1},
			"dialer: wrote 3; acceptor: received a; acceptor: received s; acceptor: received k"},
		"black hole":   {FaultBlackHole, []int{1}, "dialer: wrote 3"},
		"half-open":    {FaultHalfOpen, []int{1}, "dialer: wrote 3; acceptor: closed"},
		"reset":        {FaultReset, []int{1}, "dialer: wrote 3; acceptor: closed; dialer: closed"},
		"reset midway": {FaultReset, []int{0, 1}, "dialer: wrote 3; acceptor: closed; dialer: closed"},
		"late reset": {FaultReset, []int{2},
			"dialer: wrote 3; acceptor: received ask; acceptor: closed; dialer: closed"},
	} {
		t.Run(name, func(t *testing.T) {
			f := opened(t, Options{}, script{c.fault.String(): c.values})
			f.write(Dialer, "ask")
			f.want(strings.Split(c.want+"; silence", "; ")...)
			require.NotZero(t, f.n.probes.Hits(faultProbes[c.fault]))
		})
	}
}
