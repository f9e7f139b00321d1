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

// inWorkflows returns the submatches of a pattern in the two workflows that use the caches of findings.
func inWorkflows(t *testing.T, pattern string) (matches []string) {
	for _, name := range []string{"nightly", "keep-findings"} {
		text, err := os.ReadFile("../../.github/workflows/" + name + ".yml")
		require.NoError(t, err)
		for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(string(text), -1) {
			matches = append(matches, m[1])
		}
	}
	return matches
}

// GitHub deletes a cache that is unused for seven days, and drops scheduled runs when it is busy.
func TestCachesOutliveADroppedRun(t *testing.T) {
	// A private repository skips the schedule that starts with 18.
	days := strings.Split(strings.Join(inWorkflows(t, `- cron: "17 22 (.*) \* \*"`), ","), ",")
	gap := 0
	for day := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC); day.Year() < 2029; day = day.AddDate(0, 0, 1) {
		gap++
		require.LessOrEqual(t, gap, 3, day)
		if slices.Contains(days, strconv.Itoa(day.Day())) {
			gap = 0
		}
	}

	for _, pattern := range []string{`shard: (\[.*\])`, `restore-keys: (.*)`} {
		values := inWorkflows(t, pattern)
		require.Len(t, values, 2)
		require.Equal(t, values[0], values[1], "both workflows must use the same caches")
	}
}

func TestCacheIsRestoredBeforeTheSetUp(t *testing.T) {
	require.Equal(t, "cache/restore", inWorkflows(t, `(cache/restore|setup-go|toolchains|\$SET_UP)`)[0])
}
