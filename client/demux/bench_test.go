package demux

import (
	"fmt"
	"testing"

	"ticketing/client/wire"
	"ticketing/model/probe"
)

// loadedMachine is a Machine with many acquires in flight on a proven connection.
type loadedMachine struct {
	m     *Machine
	key   string
	now   Time
	in    Input
	reply []byte
	op    OpID
	token uint64
}

func newLoadedMachine(key string, n int) *loadedMachine {
	m, err := New(Options{Addrs: []string{"n1:1"}, MaxAcquires: n + 8})
	m.SetProbes(new(probe.Counts))
	if err != nil {
		panic(err)
	}
	b := &loadedMachine{m: m, key: key, now: 1}
	b.acquire()
	b.handshake()
	b.grant()
	for range n {
		b.acquire()
		b.wrote()
	}
	return b
}

func (b *loadedMachine) feed(in Input) {
	b.in = in
	b.now += 1000
	b.m.Step(b.now, &b.in)
}

func (b *loadedMachine) acquire() {
	b.op++
	b.feed(Input{Kind: InputAcquire, Op: b.op, Key: b.key, Wait: maxMillis, Lease: 30000})
}

func (b *loadedMachine) wrote() { b.feed(Input{Kind: InputWrote, Gen: b.m.gen, N: 1 << 20}) }

func (b *loadedMachine) receive(msg wire.Message) {
	b.reply = wire.Append(b.reply[:0], &msg)
	b.feed(Input{Kind: InputReceived, Gen: b.m.gen, Data: b.reply})
}

// handshake makes the latest dial succeed, and lets it send the queued requests.
func (b *loadedMachine) handshake() {
	b.feed(Input{Kind: InputOpened, Gen: b.m.gen})
	b.receive(wire.Message{Op: wire.OpChallenge, Key: []byte(wire.ChallengeName), Text: []byte("nonce")})
	b.wrote()
	b.receive(wire.Message{Op: wire.OpNotFound, Key: []byte(wire.LeaderCheckKey), Token: wire.LeaderCheckToken})
	b.wrote()
}

func (b *loadedMachine) grant() {
	b.token++
	b.receive(wire.Message{Op: wire.OpGranted, Key: []byte(b.key), Owner: b.m.ownerCounter, Token: b.token})
}

func (b *loadedMachine) release() {
	b.op++
	b.feed(Input{Kind: InputRelease, Op: b.op, Key: b.key, Token: b.token})
	b.wrote()
	b.receive(wire.Message{Op: wire.OpReleased, Key: []byte(b.key), Token: b.token})
}

// round acquires and releases one more lock, which takes six steps.
func (b *loadedMachine) round() {
	b.acquire()
	b.wrote()
	b.grant()
	b.release()
}

func BenchmarkAcquireRelease(b *testing.B) {
	for _, n := range []int{1, 1000, 100000} {
		b.Run(fmt.Sprint(n, "-pending"), func(b *testing.B) {
			m := newLoadedMachine("some-key", n)
			b.ReportAllocs()
			for b.Loop() {
				m.round()
			}
		})
	}
}

func BenchmarkCopyFrom(b *testing.B) {
	for _, n := range []int{3, 1000} {
		b.Run(fmt.Sprint(n, "-pending"), func(b *testing.B) {
			m, clone := newLoadedMachine("some-key", n), new(Machine)
			b.ReportAllocs()
			for b.Loop() {
				clone.CopyFrom(m.m)
			}
		})
	}
}

func BenchmarkAppendState(b *testing.B) {
	m := newLoadedMachine("some-key", 3)
	var dst []byte
	b.ReportAllocs()
	for b.Loop() {
		dst = m.m.AppendState(m.now, dst[:0])
	}
	b.ReportMetric(float64(len(dst)), "bytes")
}
