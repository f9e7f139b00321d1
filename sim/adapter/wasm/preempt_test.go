package wasm

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
)

// once is a Preempter that returns next only once and records where preemptions occur.
type once struct {
	next   adapter.Distance
	points []string
}

func (o *once) Distance() (d adapter.Distance) {
	d, o.next = o.next, d
	return d
}

func (*once) Passes(adapter.PreemptionPoint) bool { return false }

func (o *once) Preempted(where string, _ trace.Time) { o.points = append(o.points, where) }

// sleepy is a source with which a preempted goroutine sleeps for as long as it can.
type sleepy struct{}

func (sleepy) Choose(label choice.Label, n int) int {
	if label.Name == "guest.switch-pause" {
		return n - 1
	}
	return 0
}

// preemptEverywhere runs one acquire per distance and returns the points where it was preempted.
func preemptEverywhere(t *testing.T, sync bool) string {
	c := newFaulty(t)
	var p once
	for points := 1; points <= 20; points++ {
		require.NoError(t, c.Start(0, &adapter.Setup{Addrs: []string{"a:1"}, Source: sleepy{}, Preempter: &p}))
		p.next = adapter.Distance{Points: points, Sync: sync}
		before := len(p.points)
		effects, err := c.Step(0, &adapter.Input{Kind: adapter.Acquire, Op: 1, Key: "points"})
		require.NoError(t, err)

		if len(p.points) > before {
			require.Empty(t, effects)
			require.Equal(t, stallLength, c.Deadline())
			effects, err = c.Step(stallLength, &adapter.Input{Kind: adapter.Tick})
			require.NoError(t, err)
		}
		require.Len(t, effects, 1)
		require.Equal(t, trace.Granted, effects[0].Outcome)
	}
	return strings.Join(p.points, "\n")
}

func TestPreemptionPoints(t *testing.T) {
	require.Regexp(t, `^sync\.\(\*Mutex\)\.Lock in main\.passPoints \(points\.go:\d+\)\n`+
		`sync\.\(\*RWMutex\)\.RLock in .*\n`+
		`atomic\.\(\*Bool\)\.Store in main\.passPoints .*\n`+
		`a send in main\.passPoints .*$`, preemptEverywhere(t, true))

	others := preemptEverywhere(t, false)
	for _, function := range []string{"main.act", "main.inlinable", "main.newCounter.func1", "sync.(*Mutex).Unlock"} {
		require.Contains(t, others, function+" in main.")
	}
	require.NotRegexp(t, `unsplittable|doneContext|guest\.`, others)
}

// A passing preempter records every synchronization point without preempting.
type passing struct{ once }

func (p *passing) Passes(point adapter.PreemptionPoint) bool {
	p.points = append(p.points, point.Function+" in "+point.Caller)
	return true
}

func TestPreemptionPointNames(t *testing.T) {
	c := newFaulty(t)
	var p passing
	require.NoError(t, c.Start(0, &adapter.Setup{Addrs: []string{"a:1"}, Source: sleepy{}, Preempter: &p}))
	p.next = adapter.Distance{Points: 1, Sync: true}
	effects, err := c.Step(0, &adapter.Input{Kind: adapter.Acquire, Op: 1, Key: "points"})
	require.NoError(t, err)
	require.Len(t, effects, 1, "nothing is preempted")
	require.Subset(t, p.points, []string{
		"sync.__Mutex_.Lock in main.passPoints", "runtime.chansend1 in main.passPoints",
	})
}

func TestPrefixes(t *testing.T) {
	require.Equal(t, []string{"gopkg.in_yaml_2ev3.", "gopkg.in_yaml.v3_"}, prefixes("gopkg.in/yaml.v3"))
}

// A process that is always woken late gets no second stall, because no running time passes between the two.
func TestLateTimersDoNotChainStalls(t *testing.T) {
	c := newFaulty(t)
	p := new(once)
	require.NoError(t, c.Start(0, &adapter.Setup{Addrs: []string{"a:1"}, Source: sleepy{}, Preempter: p}))
	p.next.Points = 1
	_, err := c.Step(0, &adapter.Input{Kind: adapter.Acquire, Op: 1})
	require.NoError(t, err)
	require.Equal(t, stallLength, c.Deadline())

	p.next.Points = 1
	effects, err := c.Step(2*stallPeriod, &adapter.Input{Kind: adapter.Tick})
	require.NoError(t, err)
	require.Len(t, p.points, 2)
	require.Len(t, effects, 1)
}
