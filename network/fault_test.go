package network

import (
	"strings"
	"testing"

	"ticketing/model/fault"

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

func TestOptions(t *testing.T) {
	require.Equal(t, 65536, Options{}.withDefaults().Buffer)
	for _, o := range []Options{
		{Hosts: 65}, {Conns: -1}, {Conns: MaxConns + 1}, {StallMax: -1},
		{DelayMin: 5, DelayMax: 4}, {StallMin: 5, StallMax: 4},
		{Buffer: maxSize + 1}, {KeepAlive: maxTime + 1}, {Cuts: -2}, {Chunks: -1},
	} {
		require.Panics(t, func() { o.withDefaults() }, "%+v", o)
	}
}

func TestWriteFaults(t *testing.T) {
	for name, c := range map[string]struct {
		fault  fault.Fault
		values []int
		want   string
	}{
		"short":           {fault.ShortWrite, []int{3}, "dialer: wrote 2; acceptor: received as"},
		"short, no bytes": {fault.ShortWrite, []int{1}, "dialer: wrote 0"},
		"error":           {fault.WriteError, []int{2}, "dialer: wrote 1 failed; acceptor: received a"},
		"error at once":   {fault.WriteError, []int{1}, "dialer: wrote 0 failed"},
		"error at end":    {fault.WriteError, []int{4}, "dialer: wrote 3 failed; acceptor: received ask"},
		"split": {fault.Split, []int{1, 1},
			"dialer: wrote 3; acceptor: received a; acceptor: received s; acceptor: received k"},
		"trickle": {fault.Trickle, []int{1},
			"dialer: wrote 3; acceptor: received a; acceptor: received s; acceptor: received k"},
		"black hole":   {fault.BlackHole, []int{1}, "dialer: wrote 3"},
		"half-open":    {fault.HalfOpen, []int{1}, "dialer: wrote 3; acceptor: closed"},
		"reset":        {fault.Reset, []int{1}, "dialer: wrote 3; acceptor: closed failed; dialer: closed failed"},
		"reset midway": {fault.Reset, []int{0, 1}, "dialer: wrote 3; acceptor: closed failed; dialer: closed failed"},
		"late reset": {fault.Reset, []int{2},
			"dialer: wrote 3; acceptor: received ask; acceptor: closed failed; dialer: closed failed"},
	} {
		t.Run(name, func(t *testing.T) {
			f := opened(t, Options{}, script{c.fault.String(): c.values})
			f.write(Dialer, "ask")
			f.want(strings.Split(c.want+"; silence", "; ")...)
			require.NotZero(t, f.n.probes.Hits(c.fault.Probe()))
		})
	}
}
