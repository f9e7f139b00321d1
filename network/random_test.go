package network

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/fault"
	"ticketing/model/probe"
	"ticketing/sim/engine/choice"
	"ticketing/sim/engine/clock"
	"ticketing/sim/simtest/long"
	"ticketing/sim/simtest/seedtest"
)

// Random runs keep the guarantees in the package documentation, and leave no state behind after Heal and Close.
func TestContract(t *testing.T) {
	var counts probe.Counts
	missed := counts.Take()
	maps.DeleteFunc(missed, func(name string, _ uint64) bool { return !strings.HasPrefix(name, "net.") })
	delete(missed, fault.SlowDial.String()) // The caller of DialAfter injects this fault.
	defer func() { t.Log("probes not hit:", missed) }()

	seedtest.Find(t, 10_000, "hits the remaining probes", func(seed uint64) bool {
		o := smallOptions
		o.Cuts = int(seed % 4)
		r := newHarness(t, o, seed)
		r.faults.setAll([]uint16{0, choice.ProbOne / 64, choice.ProbOne / 16, choice.ProbOne / 4}[seed/4%4])
		r.faults.rates[fault.CrashLoss] *= 4 // few crashes happen with bytes in flight
		r.n.SetProbes(&counts)
		for range 400 {
			r.step(false)
		}
		r.drain()

		hits := counts.Take()
		maps.DeleteFunc(missed, func(name string, _ uint64) bool { return hits[name] > 0 })
		return len(missed) == 0 && seed >= 150
	})
}

func (r *harness) drain() {
	r.n.Heal(&r.q)
	for range 50 {
		r.step(true)
	}
	for c := range r.n.conns {
		for _, s := range [2]Side{Dialer, Acceptor} {
			r.n.Close(&r.q, &r.src, Conn(c), s)
		}
	}
	for range 1000 {
		r.take()
	}
	for c := range r.n.conns {
		require.True(r.t, r.n.conns[c].free(), "connection %d is not free", c)
	}
	_, ok := r.q.Take(&r.src)
	require.False(r.t, ok)
	listening := r.n.listening
	fresh := newHarness(r.t, r.n.opts, 0)
	fresh.n.Heal(&fresh.q)
	fresh.n.listening = listening
	require.Equal(r.t, fresh.n.AppendState(0, nil), r.n.AppendState(r.q.Now(), nil),
		"closed connections still affect the encoding")
}

// After Heal no fault occurs, and all writes complete and all pipes drain within a bounded time.
func TestHealDrainsInBoundedTime(t *testing.T) {
	for seed := range long.N[uint64](100, 300) {
		r := newHarness(t, smallOptions, seed)
		r.faults.setAll(choice.ProbOne / 16)
		for range 300 {
			r.step(false)
		}
		healed := r.q.Now()
		r.n.Heal(&r.q)
		counts := *r.n.probes
		for range 200 {
			r.take()
		}
		last := r.q.Now()
		require.LessOrEqual(t, last, healed+2*r.n.opts.KeepAlive+100*r.n.opts.DelayMax)
		for f := range fault.All {
			require.Equal(t, counts.Hits(f.Probe()), r.n.probes.Hits(f.Probe()))
		}
		for i := range r.n.conns {
			k := &r.n.conns[i]
			require.False(t, k.write.pending, "a write did not complete")
			for s := range k.pipe {
				require.Zero(t, k.pipe[s].size(), "bytes are left")
			}
		}
	}
}

func TestCloneBehavesIdentically(t *testing.T) {
	for seed := range long.N[uint64](40, 200) {
		r, clone := newHarness(t, smallOptions, seed), newHarness(t, Options{Hosts: 1, Conns: 9}, 0)
		r.faults.setAll(choice.ProbOne / 16)
		for range 200 {
			r.step(false)
		}
		for range 20 {
			clone.step(false) // give CopyFrom some state to overwrite
		}
		clone.copyFrom(r)
		require.Equal(t, r.state(), clone.state())
		r.log, clone.log = nil, nil
		for range 200 {
			r.step(false)
			clone.step(false)
		}
		require.Equal(t, string(r.log), string(clone.log))
		require.Equal(t, r.state(), clone.state())
	}
}

// Whenever random runs reach the same encoding, by any path and at any time, equal draws must produce equal events.
func TestEncodingDeterminesBehavior(t *testing.T) {
	o := Options{Hosts: 2, Conns: 2, Buffer: 4, Chunks: 2, DelayMax: 2, WroteMax: 1, StallMin: 3, StallMax: 4,
		KeepAlive: 5}
	future := map[string]string{}
	revisits := 0
	branch := newHarness(t, o, 0)
	for seed := range long.N[uint64](100, 400) {
		r := newHarness(t, o, seed)
		r.faults.setAll(choice.ProbOne / 8)
		for range 60 {
			r.step(false)
			state := string(r.state())
			branch.copyFrom(r)
			branch.src.Reset(99)
			branch.log = branch.log[:0]
			for range 12 {
				branch.step(false)
			}
			got := string(branch.log) + string(branch.state())
			want, ok := future[state]
			if ok {
				require.Equal(t, want, got)
				revisits++
			}
			future[state] = got
		}
	}
	require.Greater(t, revisits, long.N(50, 500))
	t.Logf("%d states, %d revisits", len(future), revisits)
}

// Every field that can affect future behavior changes the encoding.
func TestEncodingDistinguishesStates(t *testing.T) {
	base := func() *harness {
		r := newHarness(t, smallOptions, 1)
		r.dial(0, 1)
		for range 2 {
			r.take()
		}
		r.n.Write(&r.q, &r.src, 0, Dialer, []byte("abc"))
		return r
	}
	was := string(base().state())
	require.Equal(t, was, string(base().state()))
	for name, change := range map[string]func(r *harness){
		"bytes":     func(r *harness) { r.n.conns[0].pipe[Dialer].data.Bytes()[2] = 'x' },
		"trickle":   func(r *harness) { r.n.conns[0].pipe[Dialer].chunks[0].trickle = true },
		"hole":      func(r *harness) { r.n.conns[0].pipe[Acceptor].blackHole = true },
		"window":    func(r *harness) { r.n.conns[0].pipe[Dialer].chunks[0].at.latest++ },
		"accepted":  func(r *harness) { r.n.conns[0].write.n-- },
		"failed":    func(r *harness) { r.n.conns[0].write.failed = true },
		"host":      func(r *harness) { r.n.conns[0].host[Acceptor] = 2 },
		"listening": func(r *harness) { r.n.SetListening(2, false) },
		"partition": func(r *harness) { r.n.Partition(&r.q, 2, 0, true) },
		"healed":    func(r *harness) { r.n.healed = true },
		"end":       func(r *harness) { r.n.conns[0].pipe[Dialer].eof = true },
	} {
		r := base()
		change(r)
		require.NotEqual(t, was, string(r.state()), name)
	}
}

func TestNothingIsAllocated(t *testing.T) {
	r, clone := benchHarness(t), benchHarness(t)
	state := make([]byte, 0, 1<<16)
	require.Zero(t, testing.AllocsPerRun(2000, func() {
		r.traffic()
		clone.n.CopyFrom(&r.n)
		state = r.n.AppendState(r.q.Now(), state[:0])
	}))
}

func benchHarness(t testing.TB) *harness {
	r := newHarness(t, Options{Hosts: 4, Conns: 12}, 1)
	r.faults.setAll(choice.ProbOne / 256)
	r.faults.rates[fault.BlackHole] = 0
	r.faults.rates[fault.DialHole] = 0
	r.faults.rates[fault.ZeroWindow] = 0
	r.data = make([]byte, 60)
	for range 20_000 {
		r.traffic()
	}
	return r
}

// traffic processes one event of a request-response workload with 60-byte requests and 40-byte replies.
func (r *harness) traffic() {
	for r.live() < 4 {
		if _, ok := r.n.Dial(&r.q, &r.src, 0, Host(1+r.draw(3))); !ok {
			break
		}
	}
	slot, ok := r.q.Take(&r.src)
	if !ok { // each dialer waits for something that never comes
		for c := range r.n.conns {
			r.n.Close(&r.q, &r.src, Conn(c), Dialer)
		}
		return
	}
	e := r.n.Take(&r.q, &r.src, slot)
	switch {
	case e.Kind == EventOpened || e.Kind == EventReceived && e.Side == Dialer && r.draw(64) > 0:
		if !r.n.conns[e.Conn].write.pending {
			r.n.Write(&r.q, &r.src, e.Conn, Dialer, r.data)
		}
	case e.Kind == EventReceived && e.Side == Dialer || e.Kind == EventWrote && (e.Failed || e.N < len(r.data)):
		r.n.Close(&r.q, &r.src, e.Conn, Dialer)
	case e.Kind == EventReceived && e.Side == Acceptor:
		r.n.Write(&r.q, &r.src, e.Conn, Acceptor, r.data[:40])
	}
}

func (r *harness) live() (live int) {
	for i := range r.n.conns {
		if k := &r.n.conns[i]; k.phase[Dialer] == dialing || k.phase[Dialer] == open {
			live++
		}
	}
	return live
}

func BenchmarkEvent(b *testing.B) {
	r := benchHarness(b)
	b.ReportAllocs()
	for b.Loop() {
		r.traffic()
	}
}

func BenchmarkCopyFrom(b *testing.B) {
	for _, conns := range []int{1, 4, 12} {
		b.Run(fmt.Sprintf("conns=%d", conns), func(b *testing.B) {
			r := newHarness(b, Options{Conns: conns}, 1)
			for range conns {
				r.dial(0, 1)
			}
			for range 2 * conns {
				r.take()
			}
			for c := range conns {
				r.n.Write(&r.q, &r.src, Conn(c), Dialer, make([]byte, 60))
			}
			var clone Net
			clone.CopyFrom(&r.n)
			b.ReportAllocs()
			for b.Loop() {
				clone.CopyFrom(&r.n)
			}
			b.ReportMetric(float64(len(r.n.AppendState(0, nil))), "state-bytes")
		})
	}
}

func BenchmarkAppendState(b *testing.B) {
	r := benchHarness(b)
	var dst []byte
	var now clock.Time
	b.ReportAllocs()
	for b.Loop() {
		dst = r.n.AppendState(now, dst[:0])
	}
}
