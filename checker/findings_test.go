package checker

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model"
	"ticketing/sim/simtest/long"
	"ticketing/sim/tool/display"
)

// Parts of an explanation.
const momentText = `(-?\d+\.\d+ s(?: \(position \d+\))?)`

var (
	position    = regexp.MustCompile(` \(position \d+\)`)
	description = regexp.MustCompile(`line (\d+): .* on lock (\S+), (?:token (\S+), )?.*?at ` + momentText +
		`; .*at ` + momentText + `.*?(?:, token (\S+))?$`)
	grantedByUntil = regexp.MustCompile(`by ` + momentText + `, but .* until ` + momentText)
	twoTokens      = regexp.MustCompile(`^token (\S+) (?:was granted before .*|had lost the lock to) token (\S+)`)
)

// lookalikeKeys are sets of keys that differ only in the middle, or in what a terminal does not show.
var lookalikeKeys = [][]string{
	{"tenants/eu-west/1/invoices/current", "tenants/eu-west/2/invoices/current", "tenants/eu-west/3/invoices/current"},
	{"a\u00a0b", "a\tb", `"a\tb"`},
	{"ab", "a\u200bb", "a\x00b"},
	{"k", "k\ufe0f", "k\u3164"},
	{"caf\u00e9", "cafe\u0301", "cafe"},
}

// disguise makes h's tokens, keys and times hard to tell apart, and numbers its lines. Its verdict stays the same.
func (r *randomHistory) disguise() {
	h := &r.h
	h.Keys = lookalikeKeys[r.rng.IntN(len(lookalikeKeys))][:len(h.Keys)]
	timeAndCounter := func(token uint64) uint64 { return 1_700_000_000_000_001 + token*1_000_000 }
	start := r.rng.Int64N(1e12)
	for i := range h.Ops {
		op := &h.Ops[i]
		op.Line = int32(i + 1)
		op.Call.At += start
		op.Return.At += start
		if op.Token != 0 {
			op.Token = timeAndCounter(op.Token)
		}
	}
	for i := range h.Taints {
		h.Taints[i].Token = timeAndCounter(h.Taints[i].Token)
	}
}

// visible returns what a terminal shows of text.
func visible(text string) string {
	hide := strings.NewReplacer("\t", " ", "\u200b", "", "\x00", "", "\ufe0f", "", "\u3164", "", "e\u0301", "\u00e9")
	return hide.Replace(display.Wrap(text, 0))
}

func TestDifferentThingsHaveDifferentTexts(t *testing.T) {
	r := randomHistory{rng: rand.New(rand.NewPCG(*historiesSeed, 0))}
	compared := map[string]int{}
	for range long.N(5_000, 100_000) {
		r.draw()
		r.disguise()
		for _, f := range Check(&r.h).Violations {
			explanation := strings.Join(f.Evidence, "\n")
			meanings := map[string]any{}
			means := func(text string, thing any) {
				if earlier, ok := meanings[visible(text)]; ok {
					require.Equal(t, earlier, thing, "%s has two meanings in:\n%s", text, explanation)
				}
				meanings[visible(text)] = thing
			}

			for i, line := range f.Evidence {
				m := description.FindStringSubmatch(line)
				if m == nil {
					require.False(t, 1 <= i && i <= len(f.Witness), "cannot parse the witness %s", line)
					continue
				}
				n, _ := strconv.Atoi(m[1])
				op := &r.h.Ops[n-1]
				means(m[2], r.h.Keys[op.Key])
				means(m[4], op.Call)
				means(m[5], op.Return)
				if op.Token != 0 {
					require.Equal(t, fmt.Sprint(op.Token), m[3]+m[6], explanation)
				}
			}
			for _, pair := range []*regexp.Regexp{grantedByUntil, twoTokens} {
				if m := pair.FindStringSubmatch(f.Evidence[0]); m != nil {
					require.NotEqual(t, m[1], m[2], explanation)
					compared[pair.String()]++
				}
			}
		}
	}
	require.Len(t, compared, 2, "a pattern no longer matches any reason")
}

func TestNotFoundWhileHeldDescribesTheGrant(t *testing.T) {
	c := testCase{text: `
		acquire c1 k 1@5 2@5 wait 0 granted 7 lease 3000
		release c1 k 5@5 6@5 token 7 tries 1 not-found`}
	require.Contains(t, strings.Join(Check(c.history(t)).Evidence, "\n"), "line 2: client 1 calls acquire")
}

func TestOnlyEqualTimesHavePositions(t *testing.T) {
	cited := []model.Stamp{{Seq: 1, At: 5e9}, {Seq: 2, At: 7e9}, {Seq: 3, At: 7e9}}
	require.Equal(t, "5.000000 s", cited[0].Among(cited))
	require.Equal(t, "7.000000 s (position 3)", cited[2].Among(cited))
	require.Equal(t, "7.000000 s", cited[0].After(2e9).Among(cited))
}
