package checker

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model"
	"ticketing/model/history"
)

const (
	recorded        = "ticketing-history 1 drift 0 lane recorded\n"
	unrecorded      = "ticketing-history 1 drift 0 lane unrecorded\n"
	drifting        = "ticketing-history 1 drift 100000 lane recorded\n"
	timeoutsChecked = "ticketing-history 1 drift 0 lane recorded timeouts checked\n"
)

// A testCase is a handwritten history. Its times are in milliseconds: "5@20" is position 5 at 20 ms.
type testCase struct {
	name   string
	header string // defaults to recorded
	want   string // the property, empty if linearizable
	text   string
}

// testCases pairs histories that must be rejected with the most similar ones that must pass.
var testCases = []testCase{
	{name: "overlap before an unsent release", want: Overlap, text: `
		acquire c1 k 1@1 2@2 wait 0 granted 1 lease 1000
		acquire c2 k 3@3 4@4 wait 0 granted 2 lease 1000
		release c2 k 5@5 6@6 token 2 tries 0 not-sent`},
	{name: "timeout before the first grant", want: TimedOutWhileFree, header: timeoutsChecked, text: `
		acquire c1 k 1@1 2@2 wait 0 timed-out
		acquire c2 k 3@9000 4@9002 wait 5 granted 1 lease 1`},
	{name: "timeout after a release", want: TimedOutWhileFree, header: timeoutsChecked, text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		release c1 k 3@1 4@1 token 7 tries 1 released
		acquire c2 k 5@1 6@2 wait 1 timed-out`},
	{name: "timeout during a release", header: timeoutsChecked, text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		release c1 k 3@1 5@1 token 7 tries 1 released
		acquire c2 k 4@1 6@2 wait 1 timed-out`},
	{name: "timeout that may be a forged Busy", header: timeoutsChecked, text: `
		acquire c2 k 1@1 2@2 wait 1 timed-out
		taint k 0`},
	{name: "one token granted twice on a key", want: TokenUnique, text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		acquire c2 k 3@20 4@20 wait 0 granted 7 lease 10`},
	{name: "one token granted on two keys", want: TokenUnique, text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		acquire c2 l 3@20 4@20 wait 0 granted 7 lease 10`},
	{name: "one token granted twice, and released twice", want: TokenUnique, text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		release c1 k 3@1 4@1 token 7 tries 1 released
		acquire c2 k 5@20 6@20 wait 0 granted 7 lease 10
		release c2 k 7@21 8@21 token 7 tries 1 released`},
	{name: "one token granted twice, tainted on one of the keys", text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		acquire c2 l 3@20 4@20 wait 0 granted 7 lease 10
		taint l 7`},

	{name: "tokens fall on a key", want: TokenOrder, text: `
		acquire c1 k 1@0 2@0 wait 0 granted 8 lease 10
		acquire c2 k 3@20 4@20 wait 0 granted 7 lease 10`},
	{name: "tokens fall from key to key", want: TokenOrder, text: `
		acquire c1 k 1@0 2@0 wait 0 granted 8 lease 10
		acquire c2 l 3@20 4@20 wait 0 granted 7 lease 10`},
	{name: "tokens fall through a key that pins the time", want: TokenOrder, text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 50
		acquire c2 l 3@0 6@60 wait 99 granted 9 lease 10
		acquire c3 k 4@0 7@70 wait 99 granted 8 lease 10
		release c2 l 8@71 9@71 token 9 tries 1 released
		acquire c4 l 5@1 10@72 wait 99 granted 6 lease 10`},
	{name: "tokens of calls that cross", text: `
		acquire c1 k 1@0 3@5 wait 0 granted 8 lease 1
		acquire c2 l 2@5 4@6 wait 0 granted 7 lease 10`},
	{name: "tokens fall, the lower one parsed too late", want: TokenOrder, text: `
		acquire c1 k 1@0 2@0 wait 0 granted 8 lease 10
		acquire c2 k 3@20 4@20 wait 0 indeterminate 7 lease 10`},

	{name: "a lock granted while it is held", want: Overlap, text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		acquire c2 k 3@1 4@9 wait 0 granted 8 lease 10`},
	{name: "a lock granted as its lease ends", text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		acquire c2 k 3@1 4@10 wait 0 granted 8 lease 10`},
	{name: "a lock granted early, within the declared drift", header: drifting, text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		acquire c2 k 3@1 4@9 wait 0 granted 8 lease 10`},
	{name: "a lock granted early, beyond the declared drift", header: drifting, want: Overlap, text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		acquire c2 k 3@1 4@8 wait 0 granted 8 lease 10`},
	{name: "a lock granted before its release is called", want: Overlap, text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		acquire c2 k 3@1 4@2 wait 0 granted 8 lease 10
		release c1 k 5@2 6@3 token 7 tries 1 released`},
	{name: "a lock granted while its release is in flight", text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		release c1 k 3@1 6@3 token 7 tries 1 released
		acquire c2 k 4@1 5@1 wait 0 granted 8 lease 10`},
	{name: "a lock granted after a release that may have acted", text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		release c1 k 3@1 4@1 token 7 tries 1 indeterminate
		acquire c2 k 5@2 6@2 wait 0 granted 8 lease 10`},
	{name: "a lock granted before a release that may have acted", want: Overlap, text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		acquire c2 k 3@1 4@2 wait 0 granted 8 lease 10
		release c1 k 5@2 6@3 token 7 tries 1 indeterminate`},
	{name: "a lock granted after a release that was not sent", want: Overlap, text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		release c1 k 3@1 4@1 token 7 tries 0 not-sent
		acquire c2 k 5@2 6@2 wait 0 granted 8 lease 10`},
	{name: "a lock granted after an indeterminate release and before the successful one", want: Overlap, text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		release c1 k 3@1 4@1 token 7 tries 1 indeterminate
		acquire c2 k 5@2 6@2 wait 0 granted 8 lease 10
		release c1 k 7@3 8@3 token 7 tries 1 released`},
	{name: "a lock granted after a NotFound that a first try explains", text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		release c1 k 3@1 4@2 token 7 tries 2 not-found
		acquire c2 k 5@2 6@2 wait 0 granted 8 lease 10`},
	{name: "a lock granted after the lane released it", text: `
		acquire c1 k 1@0 2@0 wait 0 indeterminate 7 lease 10
		release c1 k 3@1 4@1 token 7 tries 1 lane released
		acquire c2 k 5@2 6@2 wait 0 granted 8 lease 10`},
	{name: "a lock granted after an unrequested release", want: Overlap, text: unrequestedText},
	{name: "a lock granted after an unrequested release and the lease", text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		release c1 k 3@1 4@1 token 7 tries 1 lane released
		acquire c2 k 5@2 6@10 wait 0 granted 8 lease 10`},
	{name: "a lock granted after a resent unrequested release", want: Overlap, text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		release c1 k 3@1 4@1 token 7 tries 2 lane not-found
		acquire c2 k 5@2 6@2 wait 0 granted 8 lease 10`},
	{name: "a lock granted after the lane released it before delivery", want: Overlap, text: `
		acquire c1 k 1@0 3@1 wait 0 granted 7 lease 10
		release c1 k 2@1 4@1 token 7 tries 1 lane released
		acquire c2 k 5@2 6@2 wait 0 granted 8 lease 10`},
	{name: "a lock granted after the lane finished a caller's release", text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		release c1 k 5@1 6@1 token 7 tries 1 lane released
		release c1 k 3@1 4@1 token 7 tries 0 not-sent
		acquire c2 k 7@2 8@2 wait 0 granted 8 lease 10`},
	{name: "a lock granted without a release, the lane being recorded", want: Overlap, text: `
		acquire c1 k 1@0 2@1 wait 0 indeterminate 7 lease 10
		acquire c2 k 3@2 4@2 wait 0 granted 8 lease 10`},
	{name: "a lock granted that the lane may have released", header: unrecorded, text: `
		acquire c1 k 1@0 2@1 wait 0 indeterminate 7 lease 10
		acquire c2 k 3@2 4@2 wait 0 granted 8 lease 10`},
	{name: "a lock granted before the lane can have released it", header: unrecorded, want: Overlap, text: `
		acquire c1 k 1@0 4@2 wait 0 indeterminate 7 lease 10
		acquire c2 k 2@1 3@1 wait 0 granted 8 lease 10`},
	{name: "a lock granted that a caller holds and no lane may release", header: unrecorded, want: Overlap, text: `
		acquire c1 k 1@0 2@1 wait 0 granted 7 lease 10
		acquire c2 k 3@2 4@2 wait 0 granted 8 lease 10`},
	{name: "a lock granted twice, the first token forged", text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		acquire c2 k 3@1 4@1 wait 0 granted 8 lease 10
		taint k 7`},
	{name: "a lock granted twice, another token forged", want: Overlap, text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		acquire c2 k 3@1 4@1 wait 0 granted 8 lease 10
		taint k 9`},
	{name: "two keys held at once", text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		acquire c2 l 3@1 4@1 wait 0 granted 8 lease 10`},
	{name: "three queued, and the last too early", want: Overlap, text: `
		acquire c1 k 1@0 4@1 wait 99 granted 7 lease 10
		acquire c2 k 2@0 5@12 wait 99 granted 8 lease 10
		acquire c3 k 3@0 6@19 wait 99 granted 9 lease 10`},
	{name: "three queued, each as a lease ends", text: `
		acquire c1 k 1@0 4@1 wait 99 granted 7 lease 10
		acquire c2 k 2@0 5@12 wait 99 granted 8 lease 10
		acquire c3 k 3@0 6@20 wait 99 granted 9 lease 10`},

	{name: "two releases of one token returning Released", want: DoubleRelease, text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		release c1 k 3@1 5@2 token 7 tries 1 released
		release c1 k 4@1 6@2 token 7 tries 1 released`},
	{name: "the second release returning NotFound", text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		release c1 k 3@1 5@2 token 7 tries 1 released
		release c1 k 4@1 6@2 token 7 tries 1 not-found`},
	{name: "a release after many tries", text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		release c1 k 3@1 4@2 token 7 tries 3 released`},

	{name: "a release returning Released after the lock passed on", want: StaleRelease, text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		acquire c2 k 3@20 4@20 wait 0 granted 8 lease 10
		release c1 k 5@21 6@21 token 7 tries 1 released`},
	{name: "a release returning Released long after the lease", text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		release c1 k 3@99 4@99 token 7 tries 1 released
		acquire c2 k 5@99 6@99 wait 0 granted 8 lease 10`},
	{name: "a release returning NotFound after the lock passed on", text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		acquire c2 k 3@20 4@20 wait 0 granted 8 lease 10
		release c1 k 5@21 6@21 token 7 tries 1 not-found`},

	{name: "NotFound within the lease", want: NotFoundWhileHeld, text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		release c1 k 3@1 4@9 token 7 tries 1 not-found`},
	{name: "NotFound as the lease ends", text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		release c1 k 3@1 4@10 token 7 tries 1 not-found`},
	{name: "NotFound within the lease of a lane's release", want: NotFoundWhileHeld, text: `
		acquire c1 k 1@0 2@0 wait 0 indeterminate 7 lease 10
		release c1 k 3@1 4@9 token 7 tries 1 lane not-found`},
	{name: "NotFound within the lease, tried twice", text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		release c1 k 3@1 4@9 token 7 tries 2 not-found`},
	{name: "NotFound within the lease, after an indeterminate release", text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		release c1 k 3@1 4@1 token 7 tries 1 indeterminate
		release c1 k 5@2 6@2 token 7 tries 1 not-found`},
	{name: "NotFound before the indeterminate release is called", want: NotFoundWhileHeld, text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		release c1 k 3@1 4@2 token 7 tries 1 not-found
		release c1 k 5@3 6@3 token 7 tries 1 indeterminate`},
	{name: "NotFound within a lease that began late, behind another", want: NotFoundWhileHeld, text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		acquire c2 k 3@0 4@15 wait 99 granted 8 lease 10
		release c2 k 5@16 6@19 token 8 tries 1 not-found`},
	{name: "NotFound, then Released, within the lease", want: NotFoundWhileHeld, text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		release c1 k 3@1 4@1 token 7 tries 1 not-found
		release c1 k 5@2 6@2 token 7 tries 1 released`},

	{name: "NotFound once the lease is over, then Released", want: NotFoundThenReleased, text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		release c1 k 3@20 4@20 token 7 tries 1 not-found
		release c1 k 5@21 6@21 token 7 tries 1 released`},
	{name: "NotFound of two tries, then Released", want: NotFoundThenReleased, text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		release c1 k 3@20 4@20 token 7 tries 2 not-found
		release c1 k 5@21 6@21 token 7 tries 1 released`},
	{name: "NotFound and Released at once", text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		release c1 k 3@20 5@20 token 7 tries 1 not-found
		release c1 k 4@20 6@21 token 7 tries 1 released`},
	{name: "NotFound, then NotFound and Indeterminate", text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		release c1 k 3@20 4@20 token 7 tries 1 not-found
		release c1 k 5@21 6@21 token 7 tries 1 not-found
		release c1 k 7@22 8@22 token 7 tries 1 indeterminate`},

	{name: "outcomes without an effect, however odd", text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		acquire c2 k 3@1 4@1 wait 0 timed-out
		acquire c2 k 5@2 6@2 wait 0 busy
		acquire c2 k 7@3 8@3 wait 0 not-sent
		acquire c2 k 9@4 10@4 wait 0 indeterminate
		release c1 k 11@5 12@5 token 7 tries 1 released
		acquire c2 k 13@6 14@6 wait 0 timed-out`},
	{name: "a lane's release of a grant that is not recorded", text: `
		acquire c1 k 1@0 2@0 wait 0 granted 7 lease 10
		release c1 k 3@1 4@1 token 6 tries 1 lane released
		release c1 k 5@1 6@1 token 6 tries 1 lane released`},
	{name: "no operation at all", text: ``},
}

func (s *testCase) history(t *testing.T) *model.History {
	t.Helper()
	text := recorded
	if s.header != "" {
		text = s.header
	}
	for line := range strings.Lines(strings.TrimSpace(s.text)) {
		text += strings.TrimSpace(line) + "\n"
	}
	h, err := history.Read(strings.NewReader(text))
	require.NoError(t, err, s.name)
	for i := range h.Ops {
		h.Ops[i].Call.At *= 1e6
		h.Ops[i].Return.At *= 1e6
	}
	return h
}

func TestProperties(t *testing.T) {
	violated := map[string]int{}
	for _, c := range []*Checker{New(), shortSegments(1)} {
		for _, s := range testCases {
			h := s.history(t)
			r := c.Check(h)
			require.Equal(t, s.want, r.Property, "%s: %v", s.name, r)
			require.Equal(t, verdict(s.want == ""), r.Verdict, "%s: %v", s.name, r)
			for n, op := range r.Witness {
				require.Equal(t, history.Describe(h, op), position.ReplaceAllString(r.Evidence[1+n], ""), s.name)
			}
			require.Equal(t, s.want != "", len(r.Evidence) > len(r.Witness), "%s: a reason precedes the witness", s.name)
			violated[s.want]++
		}
	}
	for _, p := range Properties {
		require.Positive(t, violated[p.ID], p.ID)
	}
}

func TestTimeoutHidesNoViolationAcrossKeys(t *testing.T) {
	c := testCase{header: timeoutsChecked, text: `
		acquire c1 k 1@1 2@2 wait 0 timed-out
		acquire c1 k 3@10 4@10 wait 0 granted 7 lease 10
		acquire c2 l 5@30 6@30 wait 0 granted 7 lease 10`}
	violations := Check(c.history(t)).Violations
	require.Len(t, violations, 2)
	require.Equal(t, TokenUnique, violations[1].Property)
}
