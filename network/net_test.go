package network

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/fault"
	"ticketing/model/probe"
	"ticketing/sim/engine/choice"
	"ticketing/sim/engine/clock"
)

// script is a source that returns the values listed under each label's name, and then 0.
type script map[string][]int

func (s script) Choose(label choice.Label, n int) int {
	values := s[label.Name]
	if len(values) == 0 || n == 1 {
		return 0
	}
	s[label.Name] = values[1:]
	if values[0] >= n {
		panic(label.Name + ": scripted value is out of range")
	}
	return values[0]
}

// fixture drives one connection from host 0 to host 1 with scripted faults.
type fixture struct {
	t   *testing.T
	n   Net
	q   clock.Queue
	src script
}

func newFixture(t *testing.T, o Options, s script) *fixture {
	f := &fixture{t: t, src: s}
	faults := &injector{net: &f.n}
	faults.setAll(1)
	f.n.Faults = faults
	f.n.Reset(o, 0)
	f.n.SetProbes(new(probe.Counts))
	f.q.Reset(f.n.Slots(), 0)
	f.n.SetListening(1, true)
	return f
}

// opened returns a fixture whose connection is established.
func opened(t *testing.T, o Options, s script) *fixture {
	f := newFixture(t, o, script{})
	f.dial()
	f.want("acceptor: accepted", "dialer: opened")
	f.src = s
	return f
}

func (f *fixture) dial() {
	c, ok := f.n.Dial(&f.q, f.src, 0, 1)
	require.True(f.t, ok)
	require.Equal(f.t, Conn(0), c)
}

func (f *fixture) write(s Side, data string) { f.n.Write(&f.q, f.src, 0, s, []byte(data)) }
func (f *fixture) close(s Side)              { f.n.Close(&f.q, f.src, 0, s) }

// next returns the next observable event, or "silence" if none is due within limit.
func (f *fixture) next(limit clock.Time) string {
	end := f.q.Now() + limit
	for {
		if !f.due(end) {
			return "silence"
		}
		slot, _ := f.q.Take(f.src)
		if e := f.n.Take(&f.q, f.src, slot); e.Kind != EventNone {
			return formatEvent(e)
		}
	}
}

func (f *fixture) due(end clock.Time) bool {
	for slot := range f.q.Len() {
		if f.q.Armed(slot) {
			if earliest, _ := f.q.Window(slot); earliest <= end {
				return true
			}
		}
	}
	return false
}

var eventNames = [...]string{"none", "opened", "accepted", "received", "wrote", "closed"}

func formatEvent(e *Event) string {
	var b strings.Builder
	b.WriteString([2]string{"dialer: ", "acceptor: "}[e.Side])
	b.WriteString(eventNames[e.Kind])
	switch e.Kind {
	case EventReceived:
		b.WriteString(" " + string(e.Data))
	case EventWrote:
		b.WriteString(" " + strconv.Itoa(e.N))
	}
	if e.Failed {
		b.WriteString(" failed")
	}
	return b.String()
}

// want expects the given events, each within 20 ms. The last may be "silence".
func (f *fixture) want(events ...string) {
	f.t.Helper()
	for _, want := range events {
		require.Equal(f.t, want, f.next(20*clock.Millisecond))
	}
}

// wantLate expects a pause followed by a stalled event.
func (f *fixture) wantLate(want string) {
	f.t.Helper()
	require.Equal(f.t, "silence", f.next(20*clock.Millisecond))
	require.Equal(f.t, want, f.next(clock.Never/2))
}

func (f *fixture) wantHits(p probe.Probe, times int) {
	f.t.Helper()
	require.EqualValues(f.t, times, f.n.probes.Hits(p), p)
}

func TestNoFaults(t *testing.T) {
	f := opened(t, Options{}, script{})
	f.write(Dialer, "ask")
	f.want("dialer: wrote 3", "acceptor: received ask", "silence")
	f.write(Acceptor, "reply")
	f.want("dialer: received reply", "silence")
	f.write(Dialer, "again")
	f.close(Dialer)
	f.want("dialer: wrote 5", "dialer: closed", "acceptor: received again", "acceptor: closed", "silence")
	var want probe.Counts
	want.Hit(probeStale)
	require.Equal(t, want, *f.n.probes)
	require.True(t, f.n.conns[0].free())
}

func TestLastBytesAreMarked(t *testing.T) {
	f := opened(t, Options{}, script{})
	f.write(Acceptor, "first")
	f.write(Acceptor, "second")
	f.close(Acceptor)
	f.want("dialer: received first")
	require.False(t, f.n.event.Last)
	f.want("dialer: received second")
	require.True(t, f.n.event.Last)
}

func TestDialFails(t *testing.T) {
	for name, c := range map[string]struct {
		values script
		down   bool
		want   []string
		count  probe.Probe
	}{
		"down": {down: true, want: []string{"dialer: closed failed", "silence"}, count: probeRefused},
		"refused": {values: script{"net.refuse": {1}}, want: []string{"dialer: closed failed", "silence"},
			count: fault.Refuse.Probe()},
		"hole": {values: script{"net.dial-hole": {1}}, want: []string{"silence"}, count: fault.DialHole.Probe()},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, Options{}, c.values)
			f.n.SetListening(1, !c.down)
			f.dial()
			f.want(c.want...)
			f.wantHits(c.count, 1)
			if name == "hole" {
				f.n.Heal(&f.q)
				f.want("silence")
				f.close(Dialer)
				f.want("dialer: closed", "silence")
			}
			require.True(t, f.n.conns[0].free())
		})
	}
}

func TestCloseWhileDialing(t *testing.T) {
	f := newFixture(t, Options{}, script{})
	f.dial()
	f.close(Dialer)
	f.want("dialer: closed", "silence")

	f.dial()
	f.want("acceptor: accepted")
	f.write(Acceptor, "hello")
	f.close(Dialer)
	f.want("dialer: closed", "acceptor: closed", "silence")
}

func TestStall(t *testing.T) {
	f := opened(t, Options{}, script{"net.stall": {1}})
	f.write(Dialer, "ask")
	f.want("dialer: wrote 3")
	f.wantLate("acceptor: received ask")

	f = opened(t, Options{}, script{"net.stall": {1}})
	f.write(Dialer, "ask")
	f.want("dialer: wrote 3", "silence")
	f.n.Heal(&f.q)
	f.want("acceptor: received ask")
}

func TestReplyBeforeTheWriteEnds(t *testing.T) {
	f := opened(t, Options{}, script{"net.stall-wrote": {1}})
	f.write(Dialer, "ask")
	f.want("acceptor: received ask")
	f.write(Acceptor, "reply")
	f.want("dialer: received reply")
	f.wantHits(probeEarlyReply, 1)
	f.close(Dialer) // Close cuts the stall short
	f.want("dialer: wrote 3", "dialer: closed", "acceptor: closed", "silence")
}

func TestPeerCloseCompletesWriteFirst(t *testing.T) {
	f := opened(t, Options{}, script{"net.zero-window": {2}})
	f.write(Dialer, "ask")
	f.want("acceptor: received a", "silence")
	f.close(Acceptor)
	f.want("dialer: wrote 1 failed", "dialer: closed", "acceptor: closed", "silence")
}

func TestZeroWindow(t *testing.T) {
	f := opened(t, Options{}, script{"net.zero-window": {2}})
	f.write(Dialer, "ask")
	f.want("acceptor: received a", "silence")
	f.n.Heal(&f.q)
	f.want("dialer: wrote 3", "acceptor: received sk", "silence")

	f = opened(t, Options{}, script{"net.zero-window": {1}})
	f.write(Dialer, "ask")
	f.want("silence")
	f.close(Dialer)
	f.want("dialer: wrote 0 failed", "dialer: closed", "acceptor: closed", "silence")
}

func TestWriteWaitsForBufferSpace(t *testing.T) {
	f := opened(t, Options{Buffer: 2}, script{"net.stall": {1}})
	f.write(Dialer, "asked")
	f.wantLate("acceptor: received as")
	f.wantHits(probeWait, 1)
	f.want("acceptor: received ke", "dialer: wrote 5", "acceptor: received d", "silence")
}

func TestOverflowOfAcceptorResets(t *testing.T) {
	f := opened(t, Options{Buffer: 4}, script{})
	f.write(Acceptor, "abcd")
	f.write(Acceptor, "e")
	f.wantHits(fault.Overflow.Probe(), 1)
	f.want("acceptor: closed failed", "dialer: closed failed", "silence")
}

func TestChunksJoin(t *testing.T) {
	f := opened(t, Options{}, script{"net.stall": {1}, "net.join": {2}})
	for _, s := range []string{"a", "b", "c", "d"} {
		f.write(Acceptor, s)
	}
	f.wantLate("dialer: received abc")
	f.want("dialer: received d", "silence")

	f = opened(t, Options{Chunks: 2}, script{})
	for _, s := range []string{"a", "b", "c", "d"} {
		f.write(Acceptor, s)
	}
	f.want("dialer: received a", "dialer: received bcd", "silence")
}

func TestLeftOver(t *testing.T) {
	f := opened(t, Options{}, script{"net.left-over": {1}})
	f.write(Dialer, "ask")
	f.close(Dialer)
	f.want("dialer: wrote 3", "dialer: closed")
	c, ok := f.n.Dial(&f.q, f.src, 0, 1) // reconnect while the old bytes are in flight
	require.True(t, ok)
	require.Equal(t, Conn(1), c)
	f.want("acceptor: accepted", "dialer: opened")
	f.wantLate("acceptor: received ask")
	f.want("acceptor: closed", "silence")
	f.wantHits(probeStale, 1)
}

func TestCloseReset(t *testing.T) {
	f := opened(t, Options{}, script{"net.close-reset": {1}})
	f.write(Dialer, "ask")
	f.close(Dialer)
	f.want("dialer: wrote 3", "dialer: closed failed", "acceptor: closed failed", "silence")
}

func TestPartition(t *testing.T) {
	f := newFixture(t, Options{}, script{})
	f.n.Partition(&f.q, 0, 1, true)
	f.dial()
	f.want("silence")
	f.n.Partition(&f.q, 0, 1, false)
	f.want("acceptor: accepted", "dialer: opened")
	f.n.Partition(&f.q, 1, 0, true) // the other way only
	f.write(Dialer, "ask")
	f.want("dialer: wrote 3", "acceptor: received ask")
	f.write(Acceptor, "reply")
	f.close(Acceptor)
	f.want("acceptor: closed", "silence")
	f.n.Heal(&f.q)
	f.want("dialer: received reply", "dialer: closed", "silence")
}

func TestCrash(t *testing.T) {
	for name, c := range map[string]struct {
		values script
		want   []string
	}{
		"reset":       {script{}, []string{"dialer: received reply", "dialer: closed", "silence"}},
		"loss":        {script{"net.crash-loss": {1}}, []string{"dialer: closed failed", "silence"}},
		"silent":      {script{"net.silent-crash": {1}}, []string{"dialer: received reply", "silence"}},
		"silent loss": {script{"net.silent-crash": {1}, "net.crash-loss": {1}}, []string{"silence"}},
	} {
		t.Run(name, func(t *testing.T) {
			f := opened(t, Options{}, c.values)
			f.write(Acceptor, "reply")
			f.n.Crash(&f.q, f.src, 1)
			f.want(c.want...)
			f.wantHits(probeCrash, 1)
			f.close(Dialer)
			f.next(clock.Second)
			f.n.Dial(&f.q, f.src, 0, 1)
			f.want("dialer: closed failed")
		})
	}
}

func TestKeepAliveDetectsCrashedDialer(t *testing.T) {
	f := opened(t, Options{}, script{"net.silent-crash": {1}})
	f.write(Dialer, "ask")
	f.n.Crash(&f.q, f.src, 0)
	f.want("acceptor: received ask")
	f.wantLate("acceptor: closed")
	require.GreaterOrEqual(t, f.q.Now(), 30*clock.Second)
}

func TestCut(t *testing.T) {
	for keep, survives := range [][]string{nil, {"acceptor: received ask"}, {"dialer: received reply"}} {
		f := opened(t, Options{DelayMin: clock.Millisecond}, script{"net.cut-loss": {keep}})
		f.write(Dialer, "ask")
		f.want("dialer: wrote 3")
		f.write(Acceptor, "reply")
		f.n.Cut(&f.q, f.src, 0)
		f.wantHits(probeCut, 1)
		var got []string
		for e := f.next(clock.Second); e != "silence"; e = f.next(clock.Second) {
			got = append(got, e)
		}
		require.ElementsMatch(t, append(survives, "acceptor: closed failed", "dialer: closed failed"), got)
	}
}

func TestHalfOpenStaysDeadUntilClosed(t *testing.T) {
	f := opened(t, Options{}, script{"net.half-open": {1}})
	f.write(Dialer, "ask")
	f.want("dialer: wrote 3", "acceptor: closed", "silence")
	f.n.Heal(&f.q)
	f.write(Dialer, "more")
	f.want("dialer: wrote 4", "silence")
	f.close(Dialer)
	f.want("dialer: closed", "silence")
	require.True(t, f.n.conns[0].free())
}

func TestLateWriteIsRefused(t *testing.T) {
	f := opened(t, Options{}, script{})
	f.close(Dialer)
	f.write(Dialer, "ask")
	f.want("dialer: wrote 0 failed", "dialer: closed", "acceptor: closed", "silence")
	require.Panics(t, func() { f.write(Dialer, "ask") })
}

func TestInterfaceViolationsPanic(t *testing.T) {
	f := newFixture(t, Options{Conns: 1}, script{"net.zero-window": {1}})
	f.dial()
	require.Panics(t, func() { f.write(Dialer, "early") })
	require.Panics(t, func() { f.n.Take(&f.q, f.src, slotWrote) })
	_, ok := f.n.Dial(&f.q, f.src, 0, 1)
	require.False(t, ok)
	f.want("acceptor: accepted", "dialer: opened")
	f.write(Dialer, "ask")
	require.Panics(t, func() { f.write(Dialer, "twice") })
}

func TestLinger(t *testing.T) {
	f := opened(t, Options{}, script{"net.linger": {1, 1}})
	f.write(Dialer, "ask")
	f.close(Dialer)
	f.want("acceptor: received ask", "acceptor: closed")
	f.wantLate("dialer: wrote 3")
	f.wantLate("dialer: closed")

	f = opened(t, Options{}, script{"net.linger": {1}})
	f.close(Dialer)
	f.want("acceptor: closed", "silence")
	f.n.Heal(&f.q)
	f.want("dialer: closed", "silence")
}

func TestWriteWithoutCompletion(t *testing.T) {
	f := opened(t, Options{}, script{"net.unanswered": {1}})
	f.write(Dialer, "ask")
	f.close(Dialer)
	f.want("dialer: closed", "acceptor: received ask", "acceptor: closed", "silence")
}

func TestOpenedAfterClose(t *testing.T) {
	f := newFixture(t, Options{}, script{"net.late-open": {1}, "net.linger": {1}})
	f.dial()
	f.want("acceptor: accepted")
	f.write(Acceptor, "hello")
	f.close(Dialer)
	f.want("acceptor: closed")
	f.wantLate("dialer: opened")
	f.want("dialer: received hello")
	f.wantLate("dialer: closed")
}
