package cluster_test

import (
	"bytes"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/checker"
	"ticketing/checker/invariant"
	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/model/trace"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/scenario"
)

// TestOtherCorrectCoresPass checks that the cluster reads no meaning into leases or owners: correct cores that put
// different values on the wire satisfy the invariants and are linearizable.
func TestOtherCorrectCoresPass(t *testing.T) {
	for name, newCore := range map[string]cluster.NewCore{
		"leases in whole seconds": demuxtest.New(roundLease),
		"scrambled owners":        newScrambler,
	} {
		t.Run(name, func(t *testing.T) {
			calm, _ := scenario.Find("calm")
			c := cluster.New(newCore, invariant.All()...)
			var recorder cluster.Recorder
			c.Listen(&recorder)

			grants := 0
			for seed := range uint64(500) {
				play(c, calm, seed, func(e *trace.Event) {
					require.NotEqual(t, trace.ReasonUnmatched, e.Reason, "seed %d", seed)
					if e.Outcome == trace.Granted {
						grants++
					}
				})
				require.Nil(t, c.Failure(), "seed %d", seed)
				require.Equal(t, checker.Pass, checker.Check(recorder.History()).Verdict, "seed %d", seed)
			}
			require.Greater(t, grants, 1000)
		})
	}
}

// roundLease rounds requested leases up to whole seconds.
func roundLease(core demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
	rounded := *in
	rounded.Lease = (in.Lease + 999) / 1000 * 1000
	return core.Step(now, &rounded)
}

// A scrambler is a core whose owners contain neither its prefix nor a decimal counter. It cannot be cloned.
type scrambler struct {
	demux.Core
	partial map[demux.Generation][]byte // incomplete replies
}

func newScrambler(o demux.Options) (demux.Core, error) {
	core, err := demux.New(o)
	return &scrambler{Core: core, partial: map[demux.Generation][]byte{}}, err
}

func (s *scrambler) Reset(o demux.Options) {
	clear(s.partial)
	s.Core.Reset(o)
}

func (s *scrambler) AcquireOf(owner []byte) demux.OpID { return s.Core.AcquireOf(scramble(owner)) }

func (s *scrambler) Step(now demux.Time, in *demux.Input) []demux.Effect {
	input := *in
	if in.Kind == demux.InputReceived {
		data := append(s.partial[in.Gen], in.Data...)
		end := bytes.LastIndexByte(data, '\n') + 1
		input.Data = scrambleOwners(data[:end])
		s.partial[in.Gen] = data[end:]
	}

	effects := s.Core.Step(now, &input)
	for i, e := range effects {
		if e.Kind == demux.EffectWrite {
			effects[i].Data = scrambleOwners(e.Data)
		}
	}
	return effects
}

// scrambleOwners applies scramble to the owner in each of the frames.
func scrambleOwners(frames []byte) []byte {
	var out []byte
	for line := range bytes.Lines(frames) {
		fields := bytes.Fields(line)
		if bytes.ContainsAny(fields[0], "ATB") {
			fields[2] = scramble(fields[2])
		}
		out = append(append(out, bytes.Join(fields, []byte(" "))...), '\n')
	}
	return out
}

// scramble reverses both the owner and the alphabet. It is its own inverse.
func scramble(owner []byte) []byte {
	var out []byte
	for _, c := range slices.Backward(owner) {
		out = append(out, '!'+'~'-c)
	}
	return out
}
