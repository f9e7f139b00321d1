package reference_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
)

// beat is the unit of all times in TestRandomInputs. With the grace period chosen there, timers often coincide.
const beat = 500 * time.Millisecond

// The client and the reference model also agree on ties between timers, and on orders of inputs that simulations
// rarely produce.
func TestRandomInputs(t *testing.T) {
	o := demux.Options{
		Addrs:          []string{"a:1", "b:1"},
		MaxAcquires:    3,
		MaxHeld:        1,
		Grace:          beat - time.Millisecond,
		ConnectTimeout: 3 * beat,
		DialTimeout:    3 * beat,
		WriteStall:     3 * beat,
		LaneTimeout:    3 * beat,
	}
	c := newCores(t, o)

	for seed := range uint64(1000) {
		c.Reset(o)
		g := generator{Rand: rand.New(rand.NewPCG(seed, 0)), cores: c}
		for step := range 100 {
			in := g.next()
			c.Step(g.now, &in)
			require.Nil(t, c.Divergence(), "seed %d: %v", seed, c.Divergence())
			require.Nil(t, c.StateDiff(), "seed %d, step %d", seed, step)
		}
	}
}

// A generator draws inputs that are likely to concern the pending requests and connections of its cores.
type generator struct {
	*rand.Rand
	cores *cores
	now   demux.Time
	op    demux.OpID
}

func (g *generator) next() demux.Input {
	if g.IntN(8) == 0 {
		g.now += demux.Time(beat) * demux.Time(1+g.IntN(3))
	}

	var conn demux.Entry
	phases := map[demux.Generation]int64{}
	g.cores.Entries(func(e demux.Entry) {
		if e.Kind == demux.EntryConnState && (conn.Gen == 0 || g.IntN(2) == 0) {
			conn = e
		}
		if e.Kind == demux.EntryPhase {
			phases[e.Gen] = e.N
		}
	})

	switch n := g.IntN(20); {
	case n < 5 || conn.Gen == 0:
		return g.call()
	case n < 6:
		return demux.Input{Kind: demux.InputCancel, Op: 1 + g.op - min(g.op, demux.OpID(g.IntN(4)))}
	case n < 7:
		return demux.Input{Kind: demux.InputWrote, Gen: conn.Gen, N: g.IntN(2)}
	case n < 13:
		return wrote(conn.Gen)
	case conn.N == 1: // dialing
		return demux.Input{Kind: demux.InputOpened, Gen: conn.Gen}
	case conn.N == 3: // closing
		return demux.Input{Kind: demux.InputClosed, Gen: conn.Gen}
	case phases[conn.Gen] == 0:
		return received(conn.Gen, "challenge nonce")
	case phases[conn.Gen] == 1 && n > 13:
		return received(conn.Gen, "not-found leader check")
	}
	return received(conn.Gen, g.reply())
}

func (g *generator) call() demux.Input {
	g.op++
	in := acquire(g.op)
	switch n := g.IntN(40); {
	case n == 0:
		in.Kind = demux.InputClose
	case n < 15:
		in.Kind = demux.InputRelease
		in.Token = 1 + g.Uint64N(3)
	case n < 30:
		in.Deadline = g.now + demux.Time(beat)*demux.Time(g.IntN(5))
	}
	return in
}

func (g *generator) reply() string {
	owner := 1 + g.IntN(int(g.op)/2+1)
	token := 1 + g.IntN(3)
	replies := []string{
		"notice a:1",
		"notice b:1",
		fmt.Sprintf("granted k, token %d, owner %d", token, owner),
		fmt.Sprintf("timed-out k, owner %d", owner),
		fmt.Sprintf("not-found k, token %d", token),
	}
	return replies[g.IntN(len(replies))]
}
