package network

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/probe"
	"ticketing/sim/choice"
	"ticketing/sim/clock"
)

// script answers each question from its own list, and 0 when that is empty.
type script map[string][]int

func (s script) Choose(label choice.Label, n int) int {
	answers := s[label.Name]
	if len(answers) == 0 || n == 1 {
		return 0
	}
	s[label.Name] = answers[1:]
	if answers[0] >= n {
		panic(label.Name + " has fewer answers than the script wants")
	}
	return answers[0]
}

// dialogue is one connection from host 0 to host 1, and the events of both sides, in order.
type dialogue struct {
	t   *testing.T
	n   Net
	q   clock.Queue
	src script
}

func newDialogue(t *testing.T, o Options, s script) *dialogue {
	d := &dialogue{t: t, src: s}
	o.Faults = allFaults(1)
	d.n.Reset(o, 0)
	d.n.SetProbes(new(probe.Counts))
	d.q.Reset(d.n.Slots(), 0)
	d.n.SetListening(1, true)
	return d
}

// opened begins a dialogue whose connection is up.
func opened(t *testing.T, o Options, s script) *dialogue {
	d := newDialogue(t, o, script{})
	d.dial()
	d.want("acceptor: accepted", "dialer: opened")
	d.src = s
	return d
}

func (d *dialogue) dial() {
	c, ok := d.n.Dial(&d.q, d.src, 0, 1)
	require.True(d.t, ok)
	require.Equal(d.t, Conn(0), c)
}

func (d *dialogue) write(s Side, data string) { d.n.Write(&d.q, d.src, 0, s, []byte(data)) }
func (d *dialogue) close(s Side)              { d.n.Close(&d.q, d.src, 0, s) }

// next takes until there is something to tell, for at most limit.
func (d *dialogue) next(limit clock.Time) string {
	end := d.q.Now() + limit
	for {
		if !d.due(end) {
			return "silence"
		}
		slot, _ := d.q.Take(d.src)
		if e := d.n.Take(&d.q, d.src, slot); e.Kind != EventNone {
			return tell(e)
		}
	}
}

func (d *dialogue) due(end clock.Time) bool {
	for slot := range d.q.Len() {
		if d.q.Armed(slot) {
			if earliest, _ := d.q.Window(slot); earliest <= end {
				return true
			}
		}
	}
	return false
}

var eventNames = [...]string{"none", "opened", "accepted", "received", "wrote", "closed"}

func tell(e *Event) string {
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

// want expects these events within a moment, and the last may be "silence".
func (d *dialogue) want(events ...string) {
	d.t.Helper()
	for _, want := range events {
		require.Equal(d.t, want, d.next(20*clock.Millisecond))
	}
}

// later expects an event that stalls, and is due only after everything else.
func (d *dialogue) later(want string) {
	d.t.Helper()
	require.Equal(d.t, "silence", d.next(20*clock.Millisecond))
	require.Equal(d.t, want, d.next(clock.Never/2))
}

func (d *dialogue) counted(f probe.Probe, times int) {
	d.t.Helper()
	require.EqualValues(d.t, times, d.n.probes.Hits(f), f)
}

func TestCalm(t *testing.T) {
	d := opened(t, Options{}, script{})
	d.write(Dialer, "ask")
	d.want("dialer: wrote 3", "acceptor: received ask", "silence")
	d.write(Acceptor, "reply")
	d.want("dialer: received reply", "silence")
	d.write(Dialer, "again")
	d.close(Dialer)
	d.want("dialer: wrote 5", "dialer: closed", "acceptor: received again", "acceptor: closed", "silence")
	var want probe.Counts
	want.Hit(probeStale)
	require.Equal(t, want, *d.n.probes)
	require.True(t, d.n.conns[0].free())
}

func TestDialEnds(t *testing.T) {
	for name, c := range map[string]struct {
		answers script
		down    bool
		want    []string
		count   probe.Probe
	}{
		"down": {down: true, want: []string{"dialer: closed failed", "silence"}, count: probeRefused},
		"refused": {answers: script{"net.refuse": {1}}, want: []string{"dialer: closed failed", "silence"},
			count: faultProbes[FaultRefuse]},
		"hole": {answers: script{"net.dial-hole": {1}}, want: []string{"silence"}, count: faultProbes[FaultDialHole]},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDialogue(t, Options{}, c.answers)
			d.n.SetListening(1, !c.down)
			d.dial()
			d.want(c.want...)
			d.counted(c.count, 1)
			if name == "hole" {
				d.n.Heal(&d.q)
				d.want("silence")
				d.close(Dialer)
				d.want("dialer: closed", "silence")
			}
			require.True(t, d.n.conns[0].free())
		})
	}
}

func TestCloseWhileDialling(t *testing.T) {
	d := newDialogue(t, Options{}, script{})
	d.dial()
	d.close(Dialer)
	d.want("dialer: closed", "silence")

	d.dial()
	d.want("acceptor: accepted")
	d.write(Acceptor, "hello")
	d.close(Dialer)
	d.want("dialer: closed", "acceptor: closed", "silence")
}

func TestStall(t *testing.T) {
	d := opened(t, Options{}, script{"net.stall": {1}})
	d.write(Dialer, "ask")
	d.want("dialer: wrote 3")
	d.later("acceptor: received ask")

	d = opened(t, Options{}, script{"net.stall": {1}})
	d.write(Dialer, "ask")
	d.want("dialer: wrote 3", "silence")
	d.n.Heal(&d.q)
	d.want("acceptor: received ask")
}

func TestReplyBeforeTheWriteEnds(t *testing.T) {
	d := opened(t, Options{}, script{"net.stall-wrote": {1}})
	d.write(Dialer, "ask")
	d.want("acceptor: received ask")
	d.write(Acceptor, "reply")
	d.want("dialer: received reply")
	d.counted(probeEarlyReply, 1)
	d.close(Dialer) // an end does not wait for the stall
	d.want("dialer: wrote 3", "dialer: closed", "acceptor: closed", "silence")
}

func TestEndOfPeerWaitsForTheWrite(t *testing.T) {
	d := opened(t, Options{}, script{"net.zero-window": {2}})
	d.write(Dialer, "ask")
	d.want("acceptor: received a", "silence")
	d.close(Acceptor)
	d.want("dialer: wrote 1 failed", "dialer: closed", "acceptor: closed", "silence")
}

func TestZeroWindow(t *testing.T) {
	d := opened(t, Options{}, script{"net.zero-window": {2}})
	d.write(Dialer, "ask")
	d.want("acceptor: received a", "silence")
	d.n.Heal(&d.q)
	d.want("dialer: wrote 3", "acceptor: received sk", "silence")

	d = opened(t, Options{}, script{"net.zero-window": {1}})
	d.write(Dialer, "ask")
	d.want("silence")
	d.close(Dialer)
	d.want("dialer: wrote 0 failed", "dialer: closed", "acceptor: closed", "silence")
}

func TestWriteWaitsForRoom(t *testing.T) {
	d := opened(t, Options{Buffer: 2}, script{"net.stall": {1}})
	d.write(Dialer, "asked")
	d.later("acceptor: received as")
	d.counted(probeWait, 1)
	d.want("acceptor: received ke", "dialer: wrote 5", "acceptor: received d", "silence")
}

func TestOverflowOfAcceptorResets(t *testing.T) {
	d := opened(t, Options{Buffer: 4}, script{})
	d.write(Acceptor, "abcd")
	d.write(Acceptor, "e")
	d.counted(probeOverflow, 1)
	d.want("acceptor: closed", "dialer: closed", "silence")
}

func TestChunksJoin(t *testing.T) {
	d := opened(t, Options{}, script{"net.stall": {1}, "net.join": {2}})
	for _, s := range []string{"a", "b", "c", "d"} {
		d.write(Acceptor, s)
	}
	d.later("dialer: received abc")
	d.want("dialer: received d", "silence")

	d = opened(t, Options{Chunks: 2}, script{})
	for _, s := range []string{"a", "b", "c", "d"} {
		d.write(Acceptor, s)
	}
	d.want("dialer: received a", "dialer: received bcd", "silence")
}

func TestLeftOver(t *testing.T) {
	d := opened(t, Options{}, script{"net.left-over": {1}})
	d.write(Dialer, "ask")
	d.close(Dialer)
	d.want("dialer: wrote 3", "dialer: closed")
	c, ok := d.n.Dial(&d.q, d.src, 0, 1) // the dialer is back before its old bytes are there
	require.True(t, ok)
	require.Equal(t, Conn(1), c)
	d.want("acceptor: accepted", "dialer: opened")
	d.later("acceptor: received ask")
	d.want("acceptor: closed", "silence")
	d.counted(probeStale, 1)
}

func TestCloseReset(t *testing.T) {
	d := opened(t, Options{}, script{"net.close-reset": {1}})
	d.write(Dialer, "ask")
	d.close(Dialer)
	d.want("dialer: wrote 3", "dialer: closed", "acceptor: closed", "silence")
}

func TestPartition(t *testing.T) {
	d := newDialogue(t, Options{}, script{})
	d.n.Partition(&d.q, 0, 1, true)
	d.dial()
	d.want("silence")
	d.n.Partition(&d.q, 0, 1, false)
	d.want("acceptor: accepted", "dialer: opened")
	d.n.Partition(&d.q, 1, 0, true) // the other way only
	d.write(Dialer, "ask")
	d.want("dialer: wrote 3", "acceptor: received ask")
	d.write(Acceptor, "reply")
	d.close(Acceptor)
	d.want("acceptor: closed", "silence")
	d.n.Heal(&d.q)
	d.want("dialer: received reply", "dialer: closed", "silence")
}

func TestCrash(t *testing.T) {
	for name, c := range map[string]struct {
		answers script
		want    []string
	}{
		"reset":        {script{}, []string{"dialer: received reply", "dialer: closed", "silence"}},
		"loss":         {script{"net.crash-loss": {1}}, []string{"dialer: closed", "silence"}},
		"hush":         {script{"net.crash-hush": {1}}, []string{"dialer: received reply", "silence"}},
		"neither side": {script{"net.crash-hush": {1}, "net.crash-loss": {1}}, []string{"silence"}},
	} {
		t.Run(name, func(t *testing.T) {
			d := opened(t, Options{}, c.answers)
			d.write(Acceptor, "reply")
			d.n.Crash(&d.q, d.src, 1)
			d.want(c.want...)
			d.counted(probeCrash, 1)
			d.close(Dialer)
			d.next(clock.Second)
			d.n.Dial(&d.q, d.src, 0, 1)
			d.want("dialer: closed failed")
		})
	}
}

func TestCrashOfDialerIsFoundOut(t *testing.T) {
	d := opened(t, Options{}, script{"net.crash-hush": {1}})
	d.write(Dialer, "ask")
	d.n.Crash(&d.q, d.src, 0)
	d.want("acceptor: received ask")
	d.later("acceptor: closed")
	require.GreaterOrEqual(t, d.q.Now(), 30*clock.Second)
}

func TestCut(t *testing.T) {
	for keep, survives := range [][]string{nil, {"acceptor: received ask"}, {"dialer: received reply"}} {
		d := opened(t, Options{DelayMin: clock.Millisecond}, script{"net.cut-loss": {keep}})
		d.write(Dialer, "ask")
		d.want("dialer: wrote 3")
		d.write(Acceptor, "reply")
		d.n.Cut(&d.q, d.src, 0)
		d.counted(probeCut, 1)
		var got []string
		for e := d.next(clock.Second); e != "silence"; e = d.next(clock.Second) {
			got = append(got, e)
		}
		require.ElementsMatch(t, append(survives, "acceptor: closed", "dialer: closed"), got)
	}
}

func TestHalfOpenStaysDeadUntilClosed(t *testing.T) {
	d := opened(t, Options{}, script{"net.half-open": {1}})
	d.write(Dialer, "ask")
	d.want("dialer: wrote 3", "acceptor: closed", "silence")
	d.n.Heal(&d.q)
	d.write(Dialer, "more")
	d.want("dialer: wrote 4", "silence")
	d.close(Dialer)
	d.want("dialer: closed", "silence")
	require.True(t, d.n.conns[0].free())
}

func TestLateWriteIsRefused(t *testing.T) {
	d := opened(t, Options{}, script{})
	d.close(Dialer)
	d.write(Dialer, "ask")
	d.want("dialer: wrote 0 failed", "dialer: closed", "acceptor: closed", "silence")
	require.Panics(t, func() { d.write(Dialer, "ask") })
}

func TestMisusePanics(t *testing.T) {
	d := newDialogue(t, Options{Conns: 1}, script{"net.zero-window": {1}})
	d.dial()
	require.Panics(t, func() { d.write(Dialer, "early") })
	require.Panics(t, func() { d.n.Take(&d.q, d.src, slotWrote) })
	_, ok := d.n.Dial(&d.q, d.src, 0, 1)
	require.False(t, ok)
	d.want("acceptor: accepted", "dialer: opened")
	d.write(Dialer, "ask")
	require.Panics(t, func() { d.write(Dialer, "twice") })
}
