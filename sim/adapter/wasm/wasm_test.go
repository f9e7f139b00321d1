package wasm

import (
	"context"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
)

const faultyPackage = "./testdata/faulty"

var faulty = sync.OnceValues(func() (*adapter.Adapter, error) { return Build(context.Background(), faultyPackage) })

func newFaulty(t *testing.T) adapter.Client {
	a, err := faulty()
	require.NoError(t, err)
	c := a.New()
	t.Cleanup(func() { require.NoError(t, c.(io.Closer).Close()) })
	return c
}

// perform starts c, and makes the acquire that key names.
func perform(t *testing.T, c adapter.Client, seed uint64, key string) ([]adapter.Effect, error) {
	require.NoError(t, c.Start(time.Hour, &adapter.Setup{Addrs: []string{"a:1"}, Seed: seed, Source: &choice.Replay{}}))
	return c.Step(time.Hour, &adapter.Input{Kind: adapter.Acquire, Op: 1, Key: key})
}

// withStacks returns the text of c's failure, followed by c's stacks, as in the report of a hang or a leak.
func withStacks(c adapter.Client, f *trace.Failure) string {
	return f.Error() + strings.Join(c.(adapter.StackDumper).Stacks(), "\n")
}

func TestFailures(t *testing.T) {
	c := newFaulty(t)
	for _, test := range []struct{ key, property, site, note string }{
		{"panic", adapter.PropertyPanic, "main.act", "panic: a bug"},
		{"exit", adapter.PropertyPanic, "", "exited with status 3"},
		{"memory", adapter.PropertyPanic, "main.act", "out of memory"},
		{"deadlock", adapter.PropertyHang, "deadlock", "at main.act"},
		{"labelled", adapter.PropertyHang, "deadlock", "{role: reader}:\n  at main.act"},
		{"loop", adapter.PropertyHang, "endless loop", "at main.act"},
		{"flood", adapter.PropertyHang, "endless loop", "at main.act"},
		{"goroutine", adapter.PropertyCloseLeak, "goroutine", "at main.act.func"},
		{"timer", adapter.PropertyCloseLeak, "timer", "still pending after Close"},
	} {
		t.Run(test.key, func(t *testing.T) {
			_, err := perform(t, c, 1, test.key)
			if err == nil {
				_, err = c.Step(time.Hour, &adapter.Input{Kind: adapter.Shutdown, Op: 2})
			}

			var f *trace.Failure
			require.ErrorAs(t, err, &f)
			require.Equal(t, test.property, f.Property)
			require.Equal(t, test.site, f.Site)
			require.Equal(t, test.key == "memory", f.OutOfMemory)
			require.Contains(t, withStacks(c, f), test.note)
			require.Contains(t, f.Notes, "printed: doing "+test.key)
			require.Contains(t, c.(adapter.Logger).TakeLog(), "doing "+test.key)
		})
	}
}

func TestOwnCheckHasAWellFormedID(t *testing.T) {
	c := newFaulty(t)
	_, err := perform(t, c, 1, "check")
	require.NoError(t, err)
	var ids []string
	for _, f := range c.(adapter.SelfChecker).Findings() {
		ids = append(ids, f.ID())
	}
	require.Equal(t, []string{"lost-update-a-b:ledger", "own-check"}, ids)
}

func TestPanicShowsFileAndCallers(t *testing.T) {
	_, err := perform(t, newFaulty(t), 1, "panic")
	require.Error(t, err)
	require.Regexp(t, `at main\.act, \S+\.go:\d+; +at main\.\S+, \S+\.go:\d+`, err.Error())
}

func TestLog(t *testing.T) {
	c := newFaulty(t)
	for range 2 {
		_, err := perform(t, c, 1, "nothing")
		require.NoError(t, err)
		require.Equal(t, []string{"booting", "doing nothing"}, c.(adapter.Logger).TakeLog())
		require.Empty(t, c.(adapter.Logger).TakeLog())
	}
}

// What a guest has logged before a panic changes neither the site nor the report, even if it looks like one.
func TestPanicAfterLongLog(t *testing.T) {
	c := newFaulty(t)
	_, err := perform(t, c, 1, "chatty-panic")
	var f *trace.Failure
	require.ErrorAs(t, err, &f)
	require.Equal(t, "main.recurse", f.Site)
	require.Equal(t, "panic: a deep bug", f.Notes[0])
	require.ErrorContains(t, f, "at main.act")
	require.Equal(t, "printed: unfinished", f.Notes[len(f.Notes)-1])

	log := c.(adapter.Logger).TakeLog()
	require.Contains(t, log, "panic: a deep bug")
	require.Less(t, len(log), 500)
	require.Nil(t, c.(adapter.StackDumper).Stacks())
}

func TestStacks(t *testing.T) {
	c := newFaulty(t)
	_, err := perform(t, c, 1, "sleepers")
	require.NoError(t, err)
	stacks := strings.Join(c.(adapter.StackDumper).Stacks(), "\n")
	require.Regexp(t, `^3 goroutines \[sleep\]:\n  at time.Sleep, .*\n  at main.act.func\d, \S+main.go:\d+\n`+
		`  created by main.act, \S+$`, stacks)
}

func TestGarbageIsNotAFailure(t *testing.T) {
	c := newFaulty(t)
	for range 4 { // enough to spend the memory of one machine
		_, err := perform(t, c, 1, "garbage")
		require.NoError(t, err)
		_, err = c.Step(time.Hour, &adapter.Input{Kind: adapter.Shutdown, Op: 2})
		require.NoError(t, err)
	}
}

func TestSeedDeterminesRandomNumbers(t *testing.T) {
	c := newFaulty(t)
	draw := func(seed uint64) uint64 {
		effects, err := perform(t, c, seed, "nothing")
		require.NoError(t, err)
		return effects[0].Token
	}

	seeds := map[uint64]uint64{}
	for bit := range 64 {
		seeds[draw(1<<bit)] = 1 << bit
	}
	require.Len(t, seeds, 64)
	for number, seed := range seeds {
		require.Equal(t, number, draw(seed))
	}
}

func TestConnection(t *testing.T) {
	c := newFaulty(t)
	step := func(now trace.Time, in adapter.Input) []adapter.Effect {
		effects, err := c.Step(now, &in)
		require.NoError(t, err)
		return effects
	}

	effects, err := perform(t, c, 1, "echo")
	require.NoError(t, err)
	require.Equal(t, "a:1", effects[0].Addr)
	require.Equal(t, trace.Never, c.Deadline())

	require.Empty(t, step(0, adapter.Input{Kind: adapter.Opened, Conn: 1})) // the clock has jumped back
	effects = step(time.Hour, adapter.Input{Kind: adapter.Received, Conn: 1, Data: []byte("hello")})
	require.Equal(t, []adapter.Effect{{Kind: adapter.Write, Conn: 1, Data: []byte("hello")}}, effects)
	require.Equal(t, time.Hour+time.Second, c.Deadline())

	effects = step(c.Deadline(), adapter.Input{Kind: adapter.Tick})
	require.Equal(t, adapter.Close, effects[0].Kind)
	require.Equal(t, adapter.Return, effects[1].Kind)
	require.Equal(t, trace.Never, c.Deadline())
}

func TestReset(t *testing.T) {
	c := newFaulty(t)
	_, err := perform(t, c, 1, "echo")
	require.NoError(t, err)
	_, err = c.Step(time.Hour, &adapter.Input{Kind: adapter.Opened, Conn: 1})
	require.NoError(t, err)
	_, err = c.Step(time.Hour, &adapter.Input{Kind: adapter.Ended, Conn: 1, Failed: true})
	require.ErrorContains(t, err, "read tcp a:1: Connection reset by peer")
}

func TestWallClockJumps(t *testing.T) {
	c := newFaulty(t)
	_, err := perform(t, c, 1, "clocks")
	require.NoError(t, err)
	_, err = c.Step(time.Hour, &adapter.Input{Kind: adapter.Tick, Jump: time.Minute})
	require.NoError(t, err)
	_, err = c.Step(c.Deadline(), &adapter.Input{Kind: adapter.Tick})
	require.ErrorContains(t, err, "wall 1m1s, monotonic 1s")
}

func TestValidity(t *testing.T) {
	c := newFaulty(t)
	_, err := perform(t, c, 1, "nothing")
	require.NoError(t, err)
	effects, err := c.Step(time.Hour, &adapter.Input{Kind: adapter.Acquire, Op: 1, Lease: 2000})
	require.NoError(t, err)
	require.Equal(t, 2*time.Second, effects[0].Valid)
}

func TestErrors(t *testing.T) {
	err := newFaulty(t).Start(0, &adapter.Setup{Source: &choice.Replay{}})
	require.EqualError(t, err, "the client failed to start: no addresses")

	_, err = Build(t.Context(), "./missing")
	require.ErrorContains(t, err, "cannot compile ./missing")
	_, err = Build(t.Context(), "./guest")
	require.ErrorContains(t, err, "main package")
	_, err = Load(t.Context(), "doc", "doc.go")
	require.ErrorIs(t, err, errMalformed)

	code, err := compileCached(t.Context(), faultyPackage)
	require.NoError(t, err)
	_, err = load(t.Context(), "truncated", code[:len(code)/2], nil)
	require.ErrorIs(t, err, errMalformed)
	_, err = load(t.Context(), "empty", code[:8], nil)
	require.ErrorIs(t, err, errUnmetered)
	_, err = load(t.Context(), faultyPackage, code, []string{"SKIP_MAIN=1"})
	require.ErrorIs(t, err, errNotGuest)
}

func TestStallBoundsConsecutivePauses(t *testing.T) {
	var source choice.Seeded
	source.Reset(1)
	s := scheduler{source: &source, probability: choice.ProbOne}

	var now trace.Time
	for range 1000 {
		now += max(0, s.pause(now))
	}
	require.Equal(t, stallLength, now)
}
