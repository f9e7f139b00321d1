package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/checker"
	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/client/wire"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/simtest/long"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/spec"
)

// A holderWatch looks for two callers that certainly held one key at the same time. It reads only calls, returns and
// the writes of acquires, and shares no code with the recorder or the model.
type holderWatch struct {
	driftPPM   int64
	acquires   map[callID]hold // what each pending acquire would get
	holds      []hold
	twoHolders bool
}

type callID struct {
	client int16
	op     trace.OpID
}

// A hold is a caller's claim to a key. It lasts until the caller asks to release it, or until the earliest time at
// which the lease can expire. The lease counts from the acquire's write, and includes any validity that is reported.
type hold struct {
	client, key    int16
	token          uint64
	lease          trace.Time
	written, local trace.Time // when the acquire was written, in true time and on the client's clock
	until          trace.Time
}

func (w *holderWatch) start(run *trace.Header) {
	*w = holderWatch{driftPPM: int64(run.DriftPPM), acquires: map[callID]hold{}}
}

func (w *holderWatch) observe(e *trace.Event) {
	switch call := (callID{e.Client, e.Op}); {
	case e.Kind == trace.AcquireCalled:
		lease := trace.Time(e.Lease) * trace.Millisecond
		w.acquires[call] = hold{client: e.Client, key: e.Key, lease: lease, written: e.At, local: e.Local}

	case e.Kind == trace.FrameWritten && e.Frame == wire.OpAcquire:
		h := w.acquires[call] // The core writes an acquire again only if the earlier write sent nothing.
		h.written, h.local = e.At, e.Local
		w.acquires[call] = h

	case e.Kind == trace.ReleaseCalled:
		w.holds = slices.DeleteFunc(w.holds, func(h hold) bool {
			return h.client == e.Client && h.key == e.Key && h.token == e.Token
		})

	case e.Kind == trace.OutcomeReached && e.Outcome == trace.Granted:
		next := w.acquires[call]
		next.token = e.Token
		if e.Valid != 0 {
			next.lease = max(next.lease, e.Local-next.local+e.Valid-trace.Millisecond)
		}
		next.until = next.written + next.lease/trace.Millisecond*trace.Time(1e6-w.driftPPM)
		w.holds = slices.DeleteFunc(w.holds, func(h hold) bool { return h.until <= e.At })
		if e.At < next.until && slices.ContainsFunc(w.holds, func(h hold) bool { return h.key == next.key }) {
			w.twoHolders = true
		}
		w.holds = append(w.holds, next)
	}
}

// An overstating client tells its callers that every grant is valid for another hour.
type overstating struct{ adapter.Client }

func (c overstating) Step(now trace.Time, in *adapter.Input) ([]adapter.Effect, error) {
	effects, err := c.Client.Step(now, in)
	for i := range effects {
		if effects[i].Outcome == trace.Granted {
			effects[i].Valid = time.Hour
		}
	}
	return effects, err
}

func TestTwoHoldersAreAlwaysRejected(t *testing.T) {
	faulty := func(step demuxtest.Step) *adapter.Adapter { return core.New(demuxtest.New(step)) }
	for name, client := range map[string]*adapter.Adapter{
		"releases every grant": core.New(demuxtest.NewReleasingGrants),
		"overstates validity": {
			Name: "overstating", Traits: core.Traits, Tuned: true,
			New: func() adapter.Client { return overstating{core.Default.New()} },
		},
		"requests one second": faulty(func(c demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
			in.Lease = min(in.Lease, 1000)
			return c.Step(now, in)
		}),
		"invents grants": faulty(func(c demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
			effects := c.Step(now, in)
			for i := range effects {
				if effects[i].Outcome == demux.TimedOut {
					inventing(uint64(now) | 1)(&effects[i])
				}
			}
			return effects
		}),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := NewRunner(client)
			want := long.N(20, 300)
			found := 0
			seedtest.Find(t, 10_000, "completes enough runs with two holders", func(seed uint64) bool {
				res, twoHolders := watchHolders(t, r, seed)
				if twoHolders {
					found++
					require.Equal(t, Violation, res.Verdict, "seed %d", seed)
					require.True(t, checker.Check(r.history.History()).PorcupineRejects, "seed %d", seed)
				}
				return found == want
			})
		})
	}
}

func TestCorrectClientNeverHasTwoHolders(t *testing.T) {
	r := NewRunner(nil)
	for seed := range long.N[uint64](30, 500) {
		_, twoHolders := watchHolders(t, r, seed)
		require.False(t, twoHolders, "seed %d", seed)
	}
}

// watchHolders runs a seed without the invariants, and reports whether two callers held one key although the server
// was correct.
func watchHolders(t *testing.T, r *Runner, seed uint64) (res Result, twoHolders bool) {
	var watch holderWatch
	forged := false
	res, err := r.Run(seed, Config{
		Checks: spec.CheckLinearizability, Ops: 40,
		Start: watch.start,
		Event: func(e *trace.Event) {
			forged = forged || e.Kind == trace.ReplyForged
			watch.observe(e)
		},
	})
	require.NoError(t, err)
	return res, watch.twoHolders && !forged && !r.cluster.ServerAtFault()
}
