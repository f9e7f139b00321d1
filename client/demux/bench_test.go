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
	now   Time
	in    Input
	reply []byte
	op    OpID
	token uint64
}

func newLoadedMachine(n int) *loadedMachine {
	m, err := New(Options{Addrs: []string{"n1:1"}, Credential: "c", Prefix: "0123456789abcdef", MaxAcquires: n + 8})
	m.SetProbes(new(probe.Counts))
	if err != nil {
		panic(err)
	}
	b := &loadedMachine{m: m, now: 1}
	b.acquire()
	b.feed(Input{Kind: InputOpened, Gen: 1})
	b.wrote()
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
	b.feed(Input{Kind: InputAcquire, Op: b.op, Key: "some-key", Wait: 1 << 30, Lease: 30000})
}

func (b *loadedMachine) wrote() { b.feed(Input{Kind: InputWrote, Gen: 1, N: 1 << 20}) }

func (b *loadedMachine) grant() {
	b.token++
	b.reply = wire.AppendGranted(b.reply[:0], "some-key", b.m.owner(b.m.counter), b.token, 30000)
	b.feed(Input{Kind: InputReceived, Gen: 1, Data: b.reply})
}

func (b *loadedMachine) release() {
	b.op++
	b.feed(Input{Kind: InputRelease, Op: b.op, Key: "some-key", Token: b.token})
	b.wrote()
	b.reply = wire.AppendReleased(b.reply[:0], "some-key", b.token)
	b.feed(Input{Kind: InputReceived, Gen: 1, Data: b.reply})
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
			m := newLoadedMachine(n)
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
			m, clone := newLoadedMachine(n), new(Machine)
			b.ReportAllocs()
			for b.Loop() {
				clone.CopyFrom(m.m)
			}
		})
	}
}

func BenchmarkAppendState(b *testing.B) {
	m := newLoadedMachine(3)
	var dst []byte
	b.ReportAllocs()
	for b.Loop() {
		dst = m.m.AppendState(m.now, dst[:0])
	}
	b.ReportMetric(float64(len(dst)), "bytes")
}
