package sweep

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim"
)

// logOfSweeps returns a directory with the sweeps that script lists, separated by commas. Each is a night, or "-" for
// none, and a shard. These words may follow:
//
//	killed    it has not run to its end
//	rebuilt   it has another build than the others
//	untimed   it has no time limit, and one seed for each shard
func logOfSweeps(t *testing.T, script string) string {
	var log []entry
	for i, sweep := range strings.Split(script, ",") {
		words := strings.Fields(sweep)
		p := &Plan{Build: 7, Spec: sim.Spec{Scenario: "calm"}, NightlyID: strings.Trim(words[0], "-"), Timed: true}
		require.NoError(t, p.Shard.UnmarshalText([]byte(words[1])))
		p.Seeds.To = math.MaxUint64
		seed := uint64(10*i) + p.Shard.Number
		if slices.Contains(words, "rebuilt") {
			p.Build = 8
		}
		if slices.Contains(words, "untimed") {
			p.Timed, p.Seeds.To, seed = false, p.Shard.Count, p.Shard.Number
		}

		log = append(log, entry{Plan: p})
		if !slices.Contains(words, "killed") {
			c := &Chunk{Build: p.Build, Spec: p.Spec, First: seed, Sum: Sum{Seeds: 1}}
			log = append(log, entry{Chunk: c}, entry{Complete: true})
		}
	}
	return logOf(t, log...)
}

func TestWhatIsIncomplete(t *testing.T) {
	for name, test := range map[string]struct {
		dirs  string // separated by "|"
		night string // for SetNightlyID
		want  string
	}{
		"all shards ran in both nights": {dirs: "a 0/2, b 0/2 | a 1/2, b 1/2"},
		"a shard missed the last night": {dirs: "a 0/2, b 0/2 | a 1/2", want: "b lacks [1/2]"},
		"it missed an earlier night":    {dirs: "a 0/2, b 0/2, c 0/2 | a 1/2, c 1/2"},
		"each missed a night":           {dirs: "a 0/2, b 0/2 | a 1/2, c 1/2", want: "b lacks [1/2]; c lacks [0/2]"},
		"it has every seed from before": {dirs: "a 0/2 untimed, b 0/2 untimed | a 1/2 untimed", want: "b lacks [1/2]"},
		"it lost its earlier results":   {dirs: "a 0/2, b 0/2 | b 1/2"},
		"it was killed":                 {dirs: "a 0/2, b 0/2 | a 1/2, b 1/2 killed", want: "1 is unfinished"},
		"it was killed a night ago":     {dirs: "a 0/2, b 0/2 | a 1/2 killed, b 1/2"},

		"a shard ran again":           {dirs: "a 0/2 | a 1/2, a 1/2"},
		"it ran again after a kill":   {dirs: "a 0/2 | a 1/2 killed, a 1/2"},
		"it ran again elsewhere":      {dirs: "a 0/2 | a 1/2 killed | a 1/2"},
		"its second run was killed":   {dirs: "a 0/2 | a 1/2, a 1/2 killed"},
		"it ran again in an old one":  {dirs: "a 0/2, b 0/2 | a 1/2, b 1/2, a 1/2"},
		"the logs differ in order":    {dirs: "a 0/3, b 0/3 | b 1/3, a 1/3 | a 2/3", want: "b lacks [2/3]"},
		"an old night hides no miss":  {dirs: "a 0/2, b 0/2, a 0/2 | a 1/2", want: "b lacks [1/2]"},
		"nor does a sweep by hand":    {dirs: "a 0/2, b 0/2, - 0/1 | a 1/2", want: "b lacks [1/2]"},
		"the night is named":          {dirs: "a 0/2, b 0/2 | a 1/2", night: "a"},
		"the named night is not over": {dirs: "a 0/2, b 0/2 | b 1/2", night: "a", want: "a lacks [1/2]"},

		"fewer shards":                   {dirs: "a 0/3, b 0/2 | a 1/3, b 1/2"},
		"a retired shard is left":        {dirs: "a 0/3, b 0/2 | a 1/3, b 1/2 | a 2/3 killed"},
		"more shards":                    {dirs: "a 0/2, b 0/3 | a 1/2, b 1/3 | b 2/3"},
		"a new shard does not start":     {dirs: "a 0/2, b 0/3 | a 1/2, b 1/3", want: "b lacks [2/3]"},
		"fewer shards without names":     {dirs: "- 0/3, - 0/2 | - 1/3, - 1/2"},
		"a retired shard without names":  {dirs: "- 0/3, - 0/2 | - 1/3, - 1/2 | - 2/3"},
		"the nights have got names":      {dirs: "- 0/3 killed, a 0/2 | - 1/3, a 1/2"},
		"a sweep by hand was killed":     {dirs: "- 0/1 killed | a 0/1", want: "0 is unfinished"},
		"that is no part of the night":   {dirs: "- 0/1 killed | a 0/1", night: "a"},
		"a sweep without a name is new":  {dirs: "- 0/1, - 0/1 killed", want: "0 is unfinished"},
		"shards take turns in one place": {dirs: "- 0/2 killed, - 1/2", want: "0 is unfinished"},
		"a shard of other seeds is no substitute": {
			dirs: "a 0/2 | a 1/2 untimed", want: "a lacks [1/2]; a lacks [0/2]",
		},

		"shards differ in their builds":   {dirs: "a 0/2 | a 1/2 rebuilt"},
		"they do without a name":          {dirs: "- 0/2 | - 1/2 rebuilt"},
		"they do without a time limit":    {dirs: "- 0/2 untimed | - 1/2 untimed rebuilt"},
		"they do in one directory":        {dirs: "- 0/2 untimed, - 1/2 untimed rebuilt"},
		"another build resumes":           {dirs: "- 0/2 untimed | - 1/2 untimed killed, - 1/2 untimed rebuilt"},
		"another build resumes elsewhere": {dirs: "- 0/1 untimed killed | - 0/1 untimed rebuilt"},
		"another build replaces a kill":   {dirs: "- 0/2 killed, - 1/2 rebuilt", want: " lacks [0/2]"},
		"an old build is no substitute": {
			dirs: "- 0/2 untimed | - 1/2 untimed, - 1/2 untimed rebuilt killed", want: "1 is unfinished",
		},
	} {
		t.Run(name, func(t *testing.T) {
			var dirs []string
			for script := range strings.SplitSeq(test.dirs, "|") {
				dirs = append(dirs, logOfSweeps(t, script))
			}
			r := merged(t, dirs...)
			if test.night != "" {
				r.SetNightlyID(test.night)
			}

			var got []string
			for _, g := range r.Gaps() {
				got = append(got, strings.TrimSuffix(fmt.Sprint(g.NightlyID, " lacks ", g.Absent, g.Missing), " []"))
			}
			for _, dir := range r.Unfinished() {
				got = append(got, strconv.Itoa(slices.Index(dirs, dir))+" is unfinished")
			}
			require.Equal(t, test.want, strings.Join(got, "; "))
		})
	}
}

func TestBuildsStandSideBySide(t *testing.T) {
	var labels []string
	dirs := []string{logOfSweeps(t, "a 0/3, b 0/3 rebuilt"), logOfSweeps(t, "b 1/3"), logOfSweeps(t, "b 2/3")}
	for _, total := range merged(t, dirs...).Totals() {
		labels = append(labels, fmt.Sprint(total.Seeds, " of ", total.Label()))
	}
	require.Equal(t, []string{"2 of calm on build 0000000000000007", "1 of calm on build 0000000000000008"}, labels)
}
