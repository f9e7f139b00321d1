package demux

import (
	"bytes"
	"fmt"
	"iter"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client/wire"
	"ticketing/model/probe"
)

const millisecond = Time(time.Millisecond)

// encode returns the bytes of frames that are given as text and separated by "; ".
func encode(frames string) (data []byte) {
	for text := range strings.SplitSeq(frames, "; ") {
		msg, err := wire.ParseText(text)
		if err != nil {
			panic(err)
		}
		data = wire.Append(data, &msg)
	}
	return data
}

// handshakeWrite is the answer to the challenge of these tests.
var handshakeWrite = encode(fmt.Sprintf("digest %s; leader check", wire.Digest("secret", []byte("nonce"))))

// requests yields the frames in a write, each with its offset. It panics unless the write holds whole requests.
func requests(data []byte) iter.Seq2[int, wire.Message] {
	return func(yield func(int, wire.Message) bool) {
		for at := 0; at < len(data); {
			var msg wire.Message
			n, err := wire.ParseRequest(data[at:], &msg)
			if n == 0 {
				panic(fmt.Sprintf("write %q: no request at %d: %v", data, at, err))
			}
			if !yield(at, msg) {
				return
			}
			at += n
		}
	}
}

func describeWrite(data []byte) string {
	if bytes.Equal(data, handshakeWrite) {
		return "digest; leader check"
	}
	var frames []string
	for _, msg := range requests(data) {
		frames = append(frames, msg.String())
	}
	return strings.Join(frames, "; ")
}

// harness feeds inputs to a Machine and queues the effects as text for the test to check.
type harness struct {
	t   *testing.T
	m   *Machine
	now Time
	got []string

	obstacles map[OpID]Obstacle // of the completed operations
}

// newHarness creates a Machine from o, filling in the required options and those of WithFixed.
func newHarness(t *testing.T, o Options) *harness {
	if o.Addrs == nil {
		o.Addrs = []string{"n1:1", "n2:1", "n3:1"}
	}
	o.Secret = "secret"
	m, err := New(o.WithFixed())
	require.NoError(t, err)
	m.SetProbes(new(probe.Counts))
	return &harness{t: t, m: m, now: 1, obstacles: map[OpID]Obstacle{}}
}

func (h *harness) feed(in Input) {
	for _, e := range h.m.Step(h.now, &in) {
		h.got = append(h.got, describe(&e))
		if e.Kind == EffectComplete {
			h.obstacles[e.Op] = e.Obstacle
		} else {
			require.Zero(h.t, e.Obstacle)
		}
	}
}

func describe(e *Effect) string {
	switch e.Kind {
	case EffectDial:
		return fmt.Sprintf("dial %d addr %d", e.Gen, e.Addr)
	case EffectWrite:
		return fmt.Sprintf("write %d %s", e.Gen, describeWrite(e.Data))
	case EffectClose:
		return fmt.Sprintf("close %d %v", e.Gen, e.Reason)
	case EffectEnded:
		return fmt.Sprintf("ended %s %d %v", e.Key, e.Token, e.Outcome)
	}
	s := fmt.Sprintf("%d %v", e.Op, e.Outcome)
	switch {
	case e.Outcome == Granted:
		s += fmt.Sprintf(" token %d lease %d", e.Token, e.Lease)
	case e.Cause != CauseNone:
		s += " " + e.Cause.String()
	case e.Resent:
		s += " resent"
	}
	if e.Attempts > 0 {
		s += fmt.Sprintf(" tries %d", e.Attempts)
	}
	return s
}

// want checks the next effects, in order.
func (h *harness) want(effects ...string) {
	h.t.Helper()
	require.GreaterOrEqual(h.t, len(h.got), len(effects), "missing effects: have %q, want %q", h.got, effects)
	require.Equal(h.t, effects, h.got[:len(effects)])
	h.got = h.got[len(effects):]
}

func (h *harness) wantWrite(gen Generation, frames string) {
	h.t.Helper()
	h.want(fmt.Sprintf("write %d %s", gen, frames))
}

func (h *harness) wantComplete(op OpID, res string) {
	h.t.Helper()
	h.want(fmt.Sprintf("%d %s", op, res))
}

// wantIdle checks that no effects are left.
func (h *harness) wantIdle() {
	h.t.Helper()
	require.Empty(h.t, h.got)
}

// advanceTo moves the clock to an instant, with a tick at every deadline before it.
func (h *harness) advanceTo(at Time) {
	h.t.Helper()
	for h.m.Deadline() <= at {
		require.Greater(h.t, h.m.Deadline(), h.now)
		h.now = h.m.Deadline()
		h.feed(Input{Kind: InputTick})
	}
	h.now = at
}

func (h *harness) advance(span time.Duration) {
	h.t.Helper()
	h.advanceTo(h.now + Time(span))
}

func (h *harness) acquire(op OpID, key string, wait uint32) {
	h.t.Helper()
	h.feed(Input{Kind: InputAcquire, Op: op, Key: key, Wait: wait, Lease: 9000})
}

// acquireWithin is like acquire, for a caller whose deadline is limit from now.
func (h *harness) acquireWithin(op OpID, key string, wait uint32, limit time.Duration) {
	h.t.Helper()
	h.feed(Input{Kind: InputAcquire, Op: op, Key: key, Wait: wait, Lease: 9000, Deadline: h.now + Time(limit)})
}

func (h *harness) release(op OpID, key string, token uint64) {
	h.t.Helper()
	h.feed(Input{Kind: InputRelease, Op: op, Key: key, Token: token})
}

func (h *harness) cancel(op OpID)        { h.t.Helper(); h.feed(Input{Kind: InputCancel, Op: op}) }
func (h *harness) opened(g Generation)   { h.t.Helper(); h.feed(Input{Kind: InputOpened, Gen: g}) }
func (h *harness) closed(g Generation)   { h.t.Helper(); h.feed(Input{Kind: InputClosed, Gen: g}) }
func (h *harness) shutDown(op OpID)      { h.t.Helper(); h.feed(Input{Kind: InputClose, Op: op}) }
func (h *harness) wroteAll(g Generation) { h.t.Helper(); h.wrote(g, 1<<30) }
func (h *harness) wrote(g Generation, n int) {
	h.t.Helper()
	h.feed(Input{Kind: InputWrote, Gen: g, N: n})
}

func (h *harness) recv(g Generation, frames string) {
	h.t.Helper()
	h.feed(Input{Kind: InputReceived, Gen: g, Data: encode(frames)})
}

// challenge opens a connection and lets it send its digest and leader check. It consumes that write.
func (h *harness) challenge(g Generation) {
	h.t.Helper()
	earlier := h.got
	h.got = nil
	h.opened(g)
	h.wantIdle()
	h.recv(g, "challenge nonce")
	h.wantWrite(g, "digest; leader check")
	h.wroteAll(g)
	h.wantIdle()
	h.got = earlier
}

// handshake takes a connection from dialing to ready.
func (h *harness) handshake(g Generation) {
	h.t.Helper()
	h.challenge(g)
	h.recv(g, "not-found leader check")
}

// connect leaves the Machine with an idle, ready connection. It uses up one owner, on an acquire that it cancels.
func (h *harness) connect() {
	h.t.Helper()
	h.acquire(1000, "c", 0)
	h.cancel(1000)
	h.handshake(h.m.gen)
	h.got = nil
}
