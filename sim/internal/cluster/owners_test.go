package cluster_test

import (
	"math/bits"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/checker"
	"ticketing/client/demux"
	"ticketing/client/wire"
	"ticketing/model/trace"
	"ticketing/sim/adapter/core"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/recorder"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/simtest/long"
)

// TestOwnersAreOpaque checks that a correct core with other owners satisfies the invariants and is linearizable.
func TestOwnersAreOpaque(t *testing.T) {
	calm, _ := scenario.Find("calm")
	c := cluster.New(core.New(newScrambler))
	var history recorder.Recorder
	c.Listen(&history)

	grants := 0
	seeds := long.N(40, 500)
	for seed := range uint64(seeds) {
		play(c, calm, seed, func(e *trace.Event) {
			require.NotEqual(t, demux.ReasonUnmatched.String(), e.Reason, "seed %d", seed)
			if e.Outcome == trace.Granted {
				grants++
			}
		})
		require.Nil(t, c.Failures(), "seed %d", seed)
		require.Equal(t, checker.Pass, checker.Check(history.History()).Verdict, "seed %d", seed)
	}
	require.Greater(t, grants, 2*seeds)
}

// A scrambler is a core whose owners have their bits reversed. It cannot be cloned.
type scrambler struct {
	demux.Core
	in, out map[demux.Generation]*scrambledStream
}

func newScrambler(o demux.Options) (demux.Core, error) {
	core, err := demux.New(o)
	return &scrambler{
		Core: core,
		in:   map[demux.Generation]*scrambledStream{},
		out:  map[demux.Generation]*scrambledStream{},
	}, err
}

func (s *scrambler) AcquireOf(owner uint64) demux.OpID {
	return s.Core.AcquireOf(bits.Reverse64(owner))
}

func (s *scrambler) Step(now demux.Time, in *demux.Input) []demux.Effect {
	input := *in
	switch in.Kind {
	case demux.InputOpened:
		s.in[in.Gen] = &scrambledStream{parse: wire.ParseChallenge, later: wire.ParseReply}
		s.out[in.Gen] = &scrambledStream{parse: wire.ParseDigest, later: wire.ParseRequest}
	case demux.InputReceived:
		input.Data = s.in[in.Gen].feed(in.Data)
	}

	effects := s.Core.Step(now, &input)
	for i, e := range effects {
		if e.Kind == demux.EffectWrite {
			effects[i].Data = s.out[e.Gen].feed(e.Data)
		}
	}
	return effects
}

// A scrambledStream is one direction of a connection.
type scrambledStream struct {
	parse, later wire.Parser // the parsers of the next frame, and of those after it
	partial      []byte
}

// feed returns the frames that data completes, with the bits of their owners reversed.
func (s *scrambledStream) feed(data []byte) (out []byte) {
	s.partial = append(s.partial, data...)
	for {
		var m wire.Message
		n, _ := s.parse(s.partial, &m)
		if n == 0 {
			return out
		}
		m.Owner = bits.Reverse64(m.Owner)
		out = wire.Append(out, &m)
		s.partial = s.partial[n:]
		s.parse = s.later
	}
}
