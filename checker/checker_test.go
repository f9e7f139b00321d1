package checker

import (
	"fmt"
	"strings"
	"testing"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"ticketing/model"
)

const overlapText = `
	acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
	acquire c2 k 3@1 4@9 wait 0 granted 8 lease 10`

const unrequestedText = `
	acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
	release c1 k 3@1 4@1 token 7 tries 1 lane released
	acquire c2 k 5@2 6@2 wait 0 granted 8 lease 10`

func TestEvidenceShowsUnrequestedRelease(t *testing.T) {
	s := testCase{text: unrequestedText}
	r := Check(s.history(t))
	require.Equal(t, []int{2, 0, 1}, r.Witness)
	require.Contains(t, r.Evidence[4], "client 1 sent an unrequested release of token 7, which does not count")
	require.NotContains(t, r.Evidence[0], "nothing released it")

	// Token 8 returns after the first lease, so only token 9 shows that the lock was freed early.
	s.text = strings.Replace(unrequestedText, "6@2", "6@10", 1) + "\nacquire c3 k 7@12 8@12 wait 0 granted 9 lease 10"
	require.Equal(t, []int{3, 2, 1}, Check(s.history(t)).Witness)

	for why, text := range map[string]string{
		"never sent":          strings.Replace(unrequestedText, "1 lane released", "0 lane not-sent", 1),
		"after the violation": strings.Replace(unrequestedText, "3@1 4@1", "7@3 8@3", 1),
	} {
		s := testCase{text: text}
		require.Equal(t, []int{2, 0}, Check(s.history(t)).Witness, why)
	}
}

// Only the token on another key shows that token 2 began too late to have expired before token 4.
func TestEvidenceOfDelayAcrossKeys(t *testing.T) {
	s := testCase{text: `
		acquire c1 k 1@0 4@6 wait 0 granted 2 lease 10
		acquire c2 l 2@5 3@5 wait 0 granted 1 lease 10
		release c1 k 5@7 6@7 token 2 tries 1 lane released
		acquire c2 m 7@8 8@8 wait 0 granted 3 lease 10
		acquire c3 k 9@11 10@11 wait 0 granted 4 lease 10`}
	r := Check(s.history(t))
	require.Equal(t, []int{4, 0, 2}, r.Witness)
	require.Contains(t, r.Evidence[0], "either a grant ended early or")
}

func TestEvidence(t *testing.T) {
	s := testCase{text: overlapText}
	want := Result{Verdict: Violation, Property: Overlap, Key: "k", At: 9e6, Ops: 2, Grants: 2, Witness: []int{1, 0}}
	want.PorcupineRejects = true
	want.Evidence = []string{
		"token 8 was granted by 0.009000 s, but token 7 held the lock until 0.010000 s or later: " +
			"its lease began at 0.000000 s (position 1) or later, for at least 0.010000 s, " +
			"and nothing released it earlier",
		"line 3: client 2 calls acquire on lock k, at 0.001000 s; " +
			"at 0.009000 s it returns granted, token 8",
		"line 2: client 1 calls acquire on lock k, at 0.000000 s (position 1); " +
			"at 0.000000 s (position 2) it returns granted, token 7",
	}
	want.Violations = []Finding{
		{Property: Overlap, Key: "k", Count: 1, At: 9e6, Evidence: want.Evidence, Witness: want.Witness, position: 4}}
	require.Equal(t, want, Check(s.history(t)))
}

// TestCounts checks that each independent violation is counted once, without cascades.
func TestCounts(t *testing.T) {
	s := testCase{text: `
		acquire c1 k 1@0 2@0 wait 0 granted 1 lease 10
		acquire c1 k 3@1 4@1 wait 0 granted 2 lease 10
		acquire c1 k 5@2 6@2 wait 0 granted 3 lease 10
		release c1 k 7@3 8@3 token 3 tries 1 not-found
		acquire c1 k 9@4 10@4 wait 0 granted 4 lease 10
		acquire c1 l 11@4 12@4 wait 0 granted 5 lease 10
		acquire c1 l 13@5 14@5 wait 0 granted 6 lease 10
		acquire c1 m 15@5 16@5 wait 0 granted 8 lease 10
		acquire c1 n 17@6 18@6 wait 0 granted 7 lease 10
		acquire c1 o 19@7 20@7 wait 0 granted 7 lease 10
		acquire c1 k 21@14 22@14 wait 0 granted 9 lease 10`}
	var got []string
	for _, f := range Check(s.history(t)).Violations {
		got = append(got, fmt.Sprint(f.Property, f.Key, f.Count))
		require.Len(t, f.Witness, 2-min(1, strings.Count(f.Property, "not-found")), f)
	}
	want := []string{"overlapk2", "not-found-while-heldk1", "overlapl1", "token-uniqueo1", "token-ordero1"}
	require.Equal(t, want, got)
}

// TestFindingsAreBounded checks that only a limited number of failing keys get their own explanation.
func TestFindingsAreBounded(t *testing.T) {
	var all shapeWriter
	for i := range 3 * findingsMax {
		all.acquire(i/2, i, i, i)
	}
	all.assignPositions()
	r := Check(&all.h)
	require.Len(t, r.Violations, findingsMax+1)
	require.Empty(t, r.Violations[findingsMax].Key)
	require.Equal(t, findingsMax/2, r.Violations[findingsMax].Count)
}

// TestEvidenceFollowsDelays shows why a lease cannot have begun earlier.
func TestEvidenceFollowsDelays(t *testing.T) {
	s := testCase{text: `
		acquire c1 k 1@0 2@0 wait 0 granted 1 lease 10
		release c1 k 6@5 30@99 token 1 tries 1 released
		acquire c1 k 3@0 31@99 wait 0 granted 2 lease 10
		acquire c1 k 4@0 32@99 wait 0 granted 3 lease 10
		acquire c1 k 5@0 7@24 wait 0 granted 4 lease 10`}
	evidence := Check(s.history(t)).Evidence
	require.Len(t, evidence, 5)
	const why = "token %d began at %s s or later, because token %d ended only then: line %d: "
	require.Contains(t, evidence[3], fmt.Sprintf(why, 3, "0.015000", 2, 4))
	require.Contains(t, evidence[4], fmt.Sprintf(why, 2, "0.005000", 1, 3))
}

// Tokens 1 to 4 queue for the lock, and each gets it when its predecessor is released, so each grant delays the next.
// An explanation names only the grants without which there would be no violation.
func TestEvidenceOmitsCorrectHandovers(t *testing.T) {
	const handovers = `
		acquire c1 k 1@0 2@0 wait 0 granted 1 lease 100
		acquire c2 k 3@0 11@10 wait 0 granted 2 lease 100
		acquire c3 k 4@0 21@20 wait 0 granted 3 lease 100
		acquire c4 k 5@0 31@30 wait 0 granted 4 lease 100
		release c1 k 10@10 12@10 token 1 tries 1 released
		release c2 k 20@20 22@20 token 2 tries 1 released
		release c3 k 30@30 32@30 token 3 tries 1 released
		`
	for last, want := range map[string]string{
		"acquire c5 k 40@50 41@50 wait 0 granted 5 lease 100":   "4 5",
		"acquire c5 k 40@110 41@110 wait 0 granted 5 lease 100": "3 4 5", // Token 4's lease must have begun late.
		"release c4 k 40@50 41@50 token 4 tries 1 not-found":    "4",
		"release c4 k 40@110 41@110 token 4 tries 1 not-found":  "3 4",
		"acquire c5 k 6@0 25@25 wait 0 granted 5 lease 100":     "3 5",
	} {
		s := testCase{text: handovers + last}
		text := strings.Join(Check(s.history(t)).Evidence, "\n")
		var named []string
		for _, token := range []string{"1", "2", "3", "4", "5"} {
			if strings.Contains(text, "token "+token) {
				named = append(named, token)
			}
		}
		require.Equal(t, want, strings.Join(named, " "), text)
	}
}

// A release that decides when a grant ended is part of the evidence, unless it was never sent.
func TestEvidenceShowsRelease(t *testing.T) {
	const grants = `
		acquire c1 k 1@0 2@0 wait 0 granted 1 lease 10
		acquire c2 k 5@2 6@3 wait 0 granted 2 lease 10
		release c1 k 7@5 8@5 token 1 `
	for release, want := range map[string]string{
		"tries 1 indeterminate": `^.*token 1 held .*: its indeterminate release .*\nline 3: .*\nline 2: .*\nline 4: `,
		"tries 0 not-sent":      `^.*token 1 held .* nothing released it earlier\nline 3: .*\nline 2: .*$`,
	} {
		s := testCase{text: grants + release + "\nacquire c3 k 9@20 10@20 wait 0 busy"}
		require.Regexp(t, want, strings.Join(Check(s.history(t)).Evidence, "\n"))
	}
}

// Result.Grants excludes tainted grants, and those for which clock drift could explain any overlap.
func TestCheckableGrants(t *testing.T) {
	const one = "acquire c1 k 1@0 2@0 wait 0 granted 1 lease 10\n"
	const two = one + "acquire c1 k 3@20 4@20 wait 0 granted 2 lease 10\n"
	const released = one + "release c1 k 3@5 4@5 token 1 tries 1 released\n"
	const head = "ticketing-history 1 drift %d lane recorded\n"
	for _, c := range []struct {
		drift int
		text  string
		want  int
	}{
		{0, one, 1}, {0, two, 2}, {0, released, 1}, {0, strings.ReplaceAll(released, "@5", "@0"), 1},
		{0, one + "taint k 1\n", 0}, {0, two + "taint k 1\n", 1},
		{1_000_000, two, 0}, {999_999, two, 2}, {1_000_000, released, 1},
		{1_000_000, released + "acquire c1 k 5@20 6@20 wait 0 granted 2 lease 10\n", 2},
	} {
		s := testCase{header: fmt.Sprintf(head, c.drift), text: c.text}
		r := Check(s.history(t))
		require.Equal(t, []any{Pass, c.want}, []any{r.Verdict, r.Grants}, "%v", c)
	}
}

func TestMalformedHistories(t *testing.T) {
	for want, text := range map[string]string{
		"line 3: position 2 is used twice": `
			acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
			acquire c1 k 2@0 3@0 wait 0 busy`,
		"line 2: a release of token 7, which no acquire of this key returned": `
			release c1 k 1@0 2@0 token 7 tries 0 not-sent
			acquire c1 l 3@0 4@0 wait 0 granted 7 lease 10`,
		"line 3: called before the acquire of its token returned": `
			acquire c1 k 1@0 3@0 wait 0 granted 7 lease 10
			release c1 k 2@0 4@0 token 7 tries 1 released`,
	} {
		s := testCase{text: text}
		require.Equal(t, Result{Verdict: Invalid, Evidence: []string{want}, Ops: 2}, Check(s.history(t)))
	}
}

func TestBudgetExhausted(t *testing.T) {
	c := New()
	c.Budget = 1
	h := longHistory(100, 1)
	r := c.Check(h)
	require.Equal(t, Unknown, r.Verdict)
	require.Contains(t, r.Evidence[0], "Porcupine ran out of its step budget of 1")
	addOverlap(h)
	require.Equal(t, Violation, c.Check(h).Verdict, "the linear pass needs no steps")
}

func TestInternalError(t *testing.T) {
	s := testCase{text: overlapText}
	for h, allowed := range map[*model.History]bool{s.history(t): true, longHistory(9, 1): false} {
		c := New()
		c.search.newLock = func(header model.Header) porcupine.Model {
			lock := model.Lock(header)
			lock.Step = func(state, _, _ any) (bool, any) { return allowed, state }
			return lock
		}
		r := c.Check(h)
		require.Equal(t, InternalError, r.Verdict)
		require.Contains(t, fmt.Sprint(r.Evidence), "the linear pass ")
	}
}

// Many concurrent releases of one token must not cause a search over their orders.
func TestConcurrentReleases(t *testing.T) {
	text := "acquire c0 k 0@0 1@1 wait 0 granted 1 lease 1000\n"
	for i := range 40 {
		text += fmt.Sprintf("release c1 k %d@2 %d@100 token 1 tries %d not-found\n", 2+i, 100+i, 1+i%2)
	}
	for last, want := range map[string]string{
		"release c0 k 50@3 51@50 token 1 tries 1 released":      "",
		"release c0 k 50@3 51@50 token 1 tries 1 indeterminate": "",
		"acquire c0 k 50@3 51@50 wait 0 granted 2 lease 1":      "",
		"release c0 k 200@200 201@200 token 1 tries 1 released": NotFoundWhileHeld,
	} {
		c := New()
		c.Budget = 100
		s := testCase{text: text + last}
		r := c.Check(s.history(t))
		require.Equal(t, want, r.Property, "%v", r)
		require.Equal(t, verdict(want == ""), r.Verdict, "%v", r)
	}
}

// Whichever order Porcupine tries first, a segment must not end with a lease that starts later than necessary. The next
// segment might not fit after it.
func TestCutKeepsLeaseEarly(t *testing.T) {
	s := testCase{text: `
		acquire c1 k 1@0 4@9 wait 0 granted 1 lease 10
		acquire c2 k 2@5 3@5 wait 0 busy`}
	c := New()
	require.NoError(t, c.start(s.history(t)))
	c.analysis.runLinearPass()
	for _, entries := range c.search.keys() {
		c.analysis.sortBySchedule(entries)
		grantFollowsBusy := func() bool {
			m := c.search.modelFrom(searchState{lock: model.InitialState()})
			_, state := m.Step(m.Init(), &entries[1], model.Busy)
			ok, _ := m.Step(state, &entries[0], model.Granted)
			return ok
		}
		require.True(t, grantFollowsBusy())
		pinEnd(entries)
		require.False(t, grantFollowsBusy())
	}
}
