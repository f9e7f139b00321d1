package sim_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"ticketing/client/wire"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter/core"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/simtest/long"
	"ticketing/sim/simtest/seedtest"
)

// frameFlaws lists the results of frameFlaw.
var frameFlaws = []string{
	"challenge: bad_challenge", "challenge: too_long",
	"op: zero", "op: not ASCII", "op: unknown letter",
	"oversized: with line feed", "oversized: without line feed",
	"key: empty", "key: too long", "key: not UTF-8", "key: space", "key: carriage return",
	"text: empty", "text: not UTF-8",
	"token: zero",
}

// frameFlaw describes what is wrong with the invalid frame that a client reads in e.
func frameFlaw(e *trace.Event) string {
	frame := e.Word
	if e.Offset == 0 {
		_, err := wire.ParseChallenge(frame, new(wire.Message))
		return "challenge: " + err.(wire.Error).String()
	}

	switch _, err := wire.ParseReply(frame, new(wire.Message)); {
	case err == wire.ErrOp && frame[0] == 0:
		return "op: zero"
	case err == wire.ErrOp && frame[0] >= utf8.RuneSelf:
		return "op: not ASCII"
	case err == wire.ErrOp:
		return "op: unknown letter"
	case err == wire.ErrTooLong && bytes.ContainsRune(frame, '\n'):
		return "oversized: with line feed"
	case err == wire.ErrTooLong:
		return "oversized: without line feed"
	case err == wire.ErrTail && frame[1] == '\n':
		return "text: empty"
	case err == wire.ErrTail:
		return "text: not UTF-8"
	case err == wire.ErrToken:
		return "token: zero"
	}
	return keyFlaw(frame)
}

// keyFlaw describes what is wrong with the invalid key in a reply.
func keyFlaw(frame []byte) string {
	header := wire.OpBusy.HeaderSize() // the same in every reply with a key, except a grant
	if frame[0] == 'A' {
		header = wire.OpGranted.HeaderSize()
	}

	switch key, _, _ := bytes.Cut(frame[1+header:], []byte("\n")); {
	case len(key) == 0:
		return "key: empty"
	case len(key) > wire.MaxKey:
		return "key: too long"
	case !utf8.Valid(key):
		return "key: not UTF-8"
	case bytes.ContainsRune(key, ' '):
		return "key: space"
	}
	return "key: carriage return"
}

// A slow client reads every kind of bad frame in at least one in 50 seeds of the mix, or one in 100 for a challenge.
func TestSlowClientMeetsBadFramesEarly(t *testing.T) {
	t.Parallel()
	slow := *core.Default
	slow.Cost = 100
	r := sim.NewRunner(&slow)

	runs := map[string]uint64{}
	defer func() { t.Log("runs with each flaw:", runs) }()
	seedtest.Find(t, 5000, "brings every flaw to its required rate", func(seed uint64) bool {
		if name := scenario.Mixed(seed); name != "swarm" && name != "byzantine" {
			return false // The other scenarios add much time and few bad frames.
		}

		met := map[string]bool{}
		// The step limit cuts off the few long runs, which would take most of the time.
		_, err := r.Run(seed, sim.Config{StepsMax: 4096, Event: func(e *trace.Event) {
			if e.Kind == trace.ReplyRead && e.Frame == wire.OpNone {
				met[frameFlaw(e)] = true
			}
		}})
		require.NoError(t, err)
		for flaw := range met {
			runs[flaw]++
		}

		// The search ends at its first success, so a low minimum or rate would let rare flaws pass by chance.
		want := max(long.N[uint64](10, 50), 1+seed/50)
		return !slices.ContainsFunc(frameFlaws, func(flaw string) bool {
			if strings.HasPrefix(flaw, "challenge") {
				return runs[flaw] < want/2
			}
			return runs[flaw] < want
		})
	})
}
