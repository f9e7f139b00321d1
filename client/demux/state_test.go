package demux

import (
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/sim/simtest/long"
)

// text formats an effect, with its generation relative to newest.
func text(e *Effect, newest Generation) string {
	gen := "-"
	if e.Gen != 0 {
		gen = fmt.Sprint(int64(e.Gen) - int64(newest))
	}
	return fmt.Sprintf("%d gen %s op %d addr %d %v %v %v resent %v tries %d token %d lease %d %q",
		e.Kind, gen, e.Op, e.Addr, e.Outcome, e.Cause, e.Reason, e.Resent, e.Attempts, e.Token, e.Lease, e.Data)
}

func texts(effects []Effect, newest Generation) (out []string) {
	for i := range effects {
		out = append(out, text(&effects[i], newest))
	}
	return out
}

// A clone behaves like its original, even if it was copied into a used Machine.
func TestCloneBehavesLikeOriginal(t *testing.T) {
	used := newRandomLoop(t, smallOptions(), splitmix(99))
	for range 300 {
		used.step()
	}
	clone := used.m
	for seed := range long.N[uint64](40, 150) {
		choose := splitmix(seed + 1000)
		d := newRandomLoop(t, variedOptions(seed), choose)
		d.observe = func(now Time, in *Input, effects []Effect) {
			want := texts(effects, 0)
			require.Equal(t, want, texts(clone.Step(now, in), 0))
			require.Equal(t, d.m.Deadline(), clone.Deadline())
			require.Equal(t, d.m.AppendState(now, nil), clone.AppendState(now, nil))
		}
		clone.CopyFrom(d.m)
		for i := 0; i < 300 && !d.ended; i++ {
			d.step()
			if choose(20) == 1 {
				clone.CopyFrom(d.m)
			}
		}
		d.finish()
	}
}

// A clone and its original share no mutable memory.
func TestCloneSharesNoMemory(t *testing.T) {
	for seed := range uint64(50) {
		d := newRandomLoop(t, variedOptions(seed), splitmix(seed))
		for range 100 {
			d.step()
		}
		clone := new(Machine)
		clone.CopyFrom(d.m)
		at := d.now
		want := clone.AppendState(at, nil)
		require.Equal(t, d.m.AppendState(at, nil), want)
		for i := 0; i < 100 && !d.ended; i++ {
			d.step()
		}
		require.Equal(t, want, clone.AppendState(at, nil))
	}
}

// The encoding depends neither on the origin of the clock nor on the layout of the tables.
func TestEncodingIsCanonical(t *testing.T) {
	const shift = 12345 * Time(time.Second)
	for seed := range uint64(100) {
		d := newRandomLoop(t, variedOptions(seed), splitmix(seed))
		shifted, err := New(variedOptions(seed))
		require.NoError(t, err)
		d.observe = func(now Time, in *Input, effects []Effect) {
			moved := *in
			if moved.Deadline != 0 {
				moved.Deadline += shift
			}
			want := texts(effects, 0)
			require.Equal(t, want, texts(shifted.Step(now+shift, &moved), 0))
			require.Equal(t, d.m.AppendState(now, nil), shifted.AppendState(now+shift, nil))
		}
		for i := 0; i < 300 && !d.ended; i++ {
			d.step()
		}
	}
}

// States with equal encodings have the same effects for the same inputs, and lead to states with equal encodings.
func TestEqualEncodingsBehaveIdentically(t *testing.T) {
	o := Options{Addrs: []string{"n1:1", "n2:1"},
		MaxAcquires: 2, MaxLane: 1, MaxHeld: 1, MaxClosing: 2}.WithFixed()
	seen := map[string]string{}
	merged := 0
	scratch := new(Machine)
	for seed := range long.N[uint64](80, 400) {
		d := newRandomLoop(t, o, splitmix(seed))
		d.nextOp = 10
		for i := 0; i < 20 && !d.ended; i++ {
			d.step()
			state := string(d.m.AppendState(d.now, nil))
			future := behaviour(scratch, d.m, d.now)
			if was, ok := seen[state]; ok {
				merged++
				require.Equal(t, was, future, "seed %d step %d", seed, i)
			}
			seen[state] = future
		}
	}
	require.Greater(t, merged, long.N(20, 200))
	t.Logf("%d states, reached again %d times", len(seen), merged)
}

// behaviour lists the effects and the next state for each of a list of inputs.
func behaviour(scratch, m *Machine, now Time) string {
	var out []byte
	try := func(at Time, in Input) {
		scratch.CopyFrom(m)
		in.Gen += m.gen
		effects := scratch.Step(at, &in)
		wake := min(scratch.Deadline()-at, Never/2)
		out = fmt.Appendln(out, texts(effects, m.gen), wake, string(scratch.AppendState(at, nil)))
	}
	for _, at := range []Time{now, now + millisecond, min(m.Deadline(), Never/2)} {
		for _, in := range sampleInputs {
			try(at, in)
		}
	}
	return string(out)
}

// sampleInputs are tried in every state. Their generations are relative to the newest dial.
var sampleInputs = []Input{
	{Kind: InputTick},
	{Kind: InputAcquire, Op: 1000, Key: "k0", Wait: 100, Lease: 5},
	{Kind: InputRelease, Op: 1000, Key: "k0", Token: 1},
	{Kind: InputClose, Op: 1000},
	{Kind: InputCancel, Op: 11},
	{Kind: InputCancel, Op: 12},
	{Kind: InputOpened},
	{Kind: InputReceived, Data: encode("granted k0, token 7, owner 1")},
	{Kind: InputReceived, Data: encode("granted k1, token 1, owner 2")},
	{Kind: InputReceived, Data: encode("released k0, token 1")},
	{Kind: InputReceived, Data: encode("notice n2:1; moved n1:1")},
	{Kind: InputReceived, Data: encode("keep-alive")},
	{Kind: InputReceived, Data: encode("challenge nonce")},
	{Kind: InputReceived, Data: encode("not-found leader check")},
	{Kind: InputReceived, Data: encode("error no_leader")},
	{Kind: InputWrote, N: 0},
	{Kind: InputWrote, N: 10},
	{Kind: InputWrote, N: math.MaxInt32},
	{Kind: InputWrote, N: math.MaxInt32, Gen: ^Generation(0)},
	{Kind: InputWrote, N: 8, Gen: ^Generation(0)},
	{Kind: InputClosed},
	{Kind: InputClosed, Gen: ^Generation(0)},
}

// The encoding of a small machine is short.
func TestSmallStateIsShort(t *testing.T) {
	h := newHarness(t, Options{MaxClosing: 1})
	require.Less(t, len(h.m.AppendState(h.now, nil)), 48)
	h.connect()
	for i := range 3 {
		h.acquire(OpID(i+1), "k", 1000)
	}
	require.Less(t, len(h.m.AppendState(h.now, nil)), 150)
}

// The caller of New cannot change a Machine's addresses.
func TestAddrsAreNotShared(t *testing.T) {
	o := smallOptions()
	m, err := New(o)
	require.NoError(t, err)
	o.Addrs[0] = "other:1"
	require.Equal(t, smallOptions().Addrs, m.opts.Addrs)
}
