package night

import (
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// workflow returns the submatches of a pattern in the nightly workflow.
func workflow(t *testing.T, pattern string) (matches []string) {
	text, err := os.ReadFile("../../.github/workflows/nightly.yml")
	require.NoError(t, err)
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(string(text), -1) {
		matches = append(matches, m[1])
	}
	return matches
}

// GitHub deletes a cache that is unused for seven days, and drops scheduled runs when it is busy.
func TestCachesOutliveADroppedRun(t *testing.T) {
	schedules := workflow(t, `- cron: "(.*) \* \*"`)
	keeping := workflow(t, `&&\s+startsWith\(github.event.schedule, '(.*)'\)`)
	require.Len(t, keeping, 1)

	var days []string // on which a private repository restores its caches
	for _, schedule := range schedules {
		if !strings.HasPrefix(schedule, "18 ") || strings.HasPrefix(schedule, keeping[0]) {
			days = append(days, strings.Split(strings.Fields(schedule)[2], ",")...)
		}
	}
	gap := 0
	for day := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC); day.Year() < 2029; day = day.AddDate(0, 0, 1) {
		gap++
		require.LessOrEqual(t, gap, 3, day)
		if slices.Contains(days, strconv.Itoa(day.Day())) {
			gap = 0
		}
	}

	for _, pattern := range []string{`shard: (\[.*\])`, `restore-keys: (.*)`} {
		values := workflow(t, pattern)
		require.Len(t, values, 2)
		require.Equal(t, values[0], values[1], "the jobs sweep and keep must use the same caches")
	}
}

func TestCacheIsRestoredBeforeTheSetUp(t *testing.T) {
	require.Equal(t, "cache/restore", workflow(t, `(cache/restore|setup-go|toolchains|\$SET_UP)`)[0])
}
