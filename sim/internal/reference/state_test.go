package reference_test

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/sim/adapter/core"
	"ticketing/sim/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/reference"
	"ticketing/sim/internal/scenario"
)

// TestStateEncodingsAgree checks that the client encodes two states equally if, and only if, the reference model does.
// An encoding that omits something makes the model checker skip states, and one that includes too much makes it visit
// them twice.
//
// The pairs of states come from simulations. Again and again, a client is forked, and the fork gets one perturbed input
// and then the same inputs as the original. That yields states which differ in little or nothing.
func TestStateEncodingsAgree(t *testing.T) {
	var run string
	var equal, unequal int
	compare := func(a, b *cores, now demux.Time) bool {
		got := bytes.Equal(a.client.AppendState(now, nil), b.client.AppendState(now, nil))
		want := bytes.Equal(a.model.AppendState(now, nil), b.model.AppendState(now, nil))
		require.Equal(t, want, got, "whether the encodings are equal in %s", run)
		if want {
			equal++
		} else {
			unequal++
		}
		return want
	}

	random := rand.New(rand.NewPCG(1, 2))
	c := cluster.New(core.New(func(o demux.Options) (demux.Core, error) {
		return &forker{cores: newCores(t, o), fork: newCores(t, o), random: random, compare: compare}, nil
	}))
	c.SetChecks(0, false)
	for _, s := range scenario.All {
		for seed := range uint64(150) {
			run = fmt.Sprintf("scenario %s, seed %d", s.Name, seed)
			var src choice.Seeded
			src.Reset(seed)
			params := s.Draw(&src, core.Default)
			c.Reset(&params, &src)
			for c.Steps() < 5000 && c.Step() {
			}
		}
	}
	require.Greater(t, equal, 1000)
	require.Greater(t, unequal, 1000)
}

// cores is a Lockstep with access to both of its cores.
type cores struct {
	*reference.Lockstep
	client, model demux.Core
}

func newCores(t *testing.T, o demux.Options) *cores {
	client, err := demux.New(o)
	require.NoError(t, err)
	model := newModel(t, o)
	return &cores{Lockstep: reference.NewLockstep(client, model), client: client, model: model}
}

// pending reports whether an operation has been called and is not yet settled.
func (c *cores) pending(op demux.OpID) (found bool) {
	c.Entries(func(e demux.Entry) { found = found || e.Op == op })
	return found
}

// maxForkSteps is the number of steps after which a fork is replaced.
const maxForkSteps = 12

// A forker is a client core that runs a fork of itself, and compares the two after every step.
type forker struct {
	*cores
	fork      *cores
	stepsLeft int        // steps until the next fork
	latest    demux.Time // the latest time that the core or its fork has seen
	random    *rand.Rand
	compare   func(a, b *cores, now demux.Time) (equal bool)
}

func (f *forker) Reset(o demux.Options) {
	f.cores.Reset(o)
	f.stepsLeft = 0
	f.latest = 0
}

func (f *forker) Step(now demux.Time, in *demux.Input) []demux.Effect {
	forkNow, forkIn := now, *in
	if f.stepsLeft == 0 {
		f.fork.CopyFrom(f.Lockstep)
		f.stepsLeft = maxForkSteps
		forkNow, forkIn = perturb(now, *in, f.random)
	}
	f.stepsLeft--
	f.latest = max(f.latest, forkNow)
	effects := f.cores.Step(now, in)

	if (forkIn.Kind == demux.InputAcquire || forkIn.Kind == demux.InputRelease) && f.fork.pending(forkIn.Op) {
		f.stepsLeft = 0 // the call reuses an OpID that only the original has settled
		return effects
	}

	// The inputs react to the effects of the original, so they may break the fork's contract and make it diverge.
	f.fork.Step(forkNow, &forkIn)
	if f.fork.Divergence() != nil || f.compare(f.cores, f.fork, f.latest) {
		f.stepsLeft = 0
	}
	return effects
}

// perturb changes an input or its time slightly. It returns both unchanged if the result would be invalid.
func perturb(now demux.Time, in demux.Input, random *rand.Rand) (demux.Time, demux.Input) {
	switch random.IntN(4) {
	case 0:
		return now + 1e6, in
	case 1:
		return now, demux.Input{Kind: demux.InputTick}
	}

	changed := in
	switch in.Kind {
	case demux.InputAcquire, demux.InputRelease:
		switch random.IntN(8) {
		case 0:
			changed.Key += "a"
		case 1:
			changed.Key = in.Key[1:] + "a"
		case 2:
			changed.Op = max(1, ^in.Op)
		case 3:
			changed.Wait += 500
		case 4:
			changed.Deadline = now + 1e8
		case 5:
			changed.Deadline = math.MinInt64
		default:
			changed.Token++
			changed.Lease += 500
		}
		if in.Kind == demux.InputAcquire && demux.CheckAcquire(changed.Key, changed.Wait, changed.Lease) != nil ||
			in.Kind == demux.InputRelease && demux.CheckRelease(changed.Key, changed.Token) != nil {
			return now, in
		}
	case demux.InputClose:
		changed.Op = max(1, ^in.Op)
	case demux.InputWrote:
		changed.N = random.IntN(in.N + 1)
		changed.Failed = random.IntN(3) > 0
	case demux.InputReceived:
		changed.Data = bytes.Clone(in.Data)
		changed.Data[random.IntN(len(in.Data))] ^= 1
	}
	return now, changed
}
