package sweep

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/sim"
)

// hour returns the time so many hours after the start of a test's first night.
func hour(n float64) time.Time { return time.Unix(1e9, 0).Add(time.Duration(n * float64(time.Hour))) }

// timedSweeps returns the log of sweeps with a time limit. hours has the start and the end of each. If the last has no
// end, it is unfinished.
func timedSweeps(build sim.Hash, shard Shard, hours ...float64) (log []entry) {
	p := &Plan{Build: build, Spec: sim.Spec{Scenario: "calm"}, Shard: shard, Timed: true}
	p.Seeds.To = math.MaxUint64
	for i, n := range hours {
		if i%2 == 1 {
			log = append(log, entry{Complete: true, At: hour(n)})
			continue
		}
		c := &Chunk{Build: build, Spec: p.Spec, First: uint64(i) + shard.Number, Sum: Sum{Seeds: 1}}
		log = append(log, entry{Plan: p, At: hour(n)}, entry{Chunk: c})
	}
	return log
}

var shard0, shard1 = Shard{Number: 0, Count: 2}, Shard{Number: 1, Count: 2}

func TestShardThatMissesANightLags(t *testing.T) {
	for name, test := range map[string]struct {
		first, second []float64
		secondLags    bool
	}{
		"both ran in both nights":      {[]float64{0, 6, 24, 30}, []float64{0.1, 6.1, 24.1, 30.1}, false},
		"it missed the last night":     {[]float64{0, 6, 24, 30}, []float64{0.1, 6.1}, true},
		"it missed an earlier night":   {[]float64{0, 6, 24, 30, 48, 54}, []float64{0, 6, 48, 54}, false},
		"each missed a night":          {[]float64{24, 30, 48, 54}, []float64{0, 6, 24, 30}, true},
		"they took turns once":         {[]float64{0, 1}, []float64{1, 2}, false},
		"they took turns twice":        {[]float64{0, 1, 2.1, 3}, []float64{1.1, 2, 3.1, 4}, false},
		"it missed its second turn":    {[]float64{0, 1, 2.1, 3}, []float64{1.1, 2}, true},
		"it was retried, then missed":  {[]float64{0, 1, 24, 25}, []float64{0, 1, 1.5, 2.5}, true},
		"it was retried, then on time": {[]float64{0, 1, 3.1, 4}, []float64{1.1, 2, 2.1, 3, 4.1, 5}, false},
		"it lost its earlier results":  {[]float64{0, 1, 25.1, 26}, []float64{24, 25}, false},
	} {
		t.Run(name, func(t *testing.T) {
			first := logOf(t, timedSweeps(7, shard0, test.first...)...)
			second := logOf(t, timedSweeps(7, shard1, test.second...)...)
			var want []string
			if test.secondLags {
				want = []string{second}
			}
			require.Equal(t, want, merged(t, first, second).Lagging())
		})
	}
}

func TestBuildsStandSideBySide(t *testing.T) {
	behind := logOf(t, timedSweeps(9, shard1, 0, 6)...)
	stopped := logOf(t, timedSweeps(9, Shard{}, -1)...)
	ahead := logOf(t, append(timedSweeps(9, shard0, 0, 6), timedSweeps(7, shard0, 24, 30)...)...)
	all, err := ReadResults(ahead, behind, stopped)
	require.NoError(t, err)
	require.Len(t, all, 2)

	latest, earlier := all[0].Totals()[0], all[1].Totals()[0]
	require.Equal(t, "calm", latest.Label())
	require.Equal(t, []Shard{shard1}, latest.Absent)
	require.Equal(t, "calm on the earlier build 0000000000000009", earlier.Label())
	require.Empty(t, earlier.Absent)
	require.Equal(t, []string{behind}, all[1].Lagging())
	require.Empty(t, all[1].Unfinished())
}

func TestLaterSweepElsewhereMakesUpForAStoppedOne(t *testing.T) {
	stopped := logOf(t, timedSweeps(7, Shard{}, 10)...)
	require.Empty(t, merged(t, stopped, logOf(t, timedSweeps(7, Shard{}, 11, 12)...)).Unfinished())
	require.Equal(t, []string{stopped}, merged(t, stopped, logOf(t, timedSweeps(7, Shard{}, 8, 9)...)).Unfinished())
}
