package sweep

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyAClearRiseIsACause(t *testing.T) {
	for _, c := range []struct {
		name     string
		runs     int
		failures []int
		want     int
	}{
		{"a rare fault", 64, []int{2, 0, 2, 1, 64, 64}, 4},
		{"a fault that strikes every other run", 64, []int{23, 34, 26, 64}, 3},
		{"the larger of two rises", 64, []int{0, 25, 64}, 2},
		{"few runs", 16, []int{1, 0, 15}, 2},
		{"no estimates", 64, nil, 0},
		{"certain from the start", 64, []int{64, 63, 64}, 0},
		{"noise", 64, []int{32, 23, 41, 30}, 0},
		{"noise in few runs", 16, []int{7, 3, 12, 8}, 0},
		{"a small jump", 64, []int{45, 52, 54, 64}, 0},
		{"a small jump from zero", 64, []int{0, 0, 10}, 0},
		{"a gradual rise", 64, []int{0, 16, 32, 48, 64}, 0},
		{"a recovery", 64, []int{52, 58, 28, 32, 64}, 0},
	} {
		var estimates []Estimate
		for _, n := range c.failures {
			estimates = append(estimates, Estimate{Failures: n, Runs: c.runs})
		}
		require.Equal(t, c.want, largestRise(estimates), c.name)
	}
}
