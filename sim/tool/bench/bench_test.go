package bench

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/client/wire"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/simtest/long"
)

var update = flag.Bool("update", false, "rewrite "+coreTable)

const (
	coreTable = "core.txt"
	advice    = "if the change is intended, run .ci/regenerate"
)

// A column of the table is guarded against changes by more than a share of its value plus a margin. The table records
// particular runs. The margins absorb a change to a few of them, but not a whole new sample, after which the table must
// be regenerated. Margins wide enough for that would hide real regressions.
type column struct {
	name          string
	field         int // among the words of a line
	share, margin float64
	moreIsBetter  bool
}

var columns = []column{
	{name: "grants/s", field: 1, share: 0.05, moreIsBetter: true},
	{name: "no lock", field: 2, share: 0.2, margin: 40},
	{name: "unanswered", field: 4, share: 0.2, margin: 40},
	{name: "hung", field: 5},
	{name: "expired", field: 6, share: 0.2, margin: 15},
	{name: "pause", field: 7, share: 0.15, margin: 0.2},
	{name: "dials", field: 9, share: 0.2, margin: 0.5},
}

// changes describes each figure that is clearly different in two tables of the same outages.
func changes(t *testing.T, before, after string) (found []string) {
	oldLines, newLines := strings.Split(before, "\n"), strings.Split(after, "\n")
	require.Len(t, newLines, len(oldLines), "the outages have changed; "+advice)
	for i := 1; i < len(oldLines)-1; i++ {
		oldWords, newWords := strings.Fields(oldLines[i]), strings.Fields(newLines[i])
		require.Equal(t, oldWords[0], newWords[0], "the outages have changed; "+advice)
		for _, c := range columns {
			was, err := strconv.ParseFloat(oldWords[c.field], 64)
			require.NoError(t, err)
			is, err := strconv.ParseFloat(newWords[c.field], 64)
			require.NoError(t, err)

			if low, high := min(was, is), max(was, is); high > low*(1+c.share)+c.margin {
				verdict := map[bool]string{true: "better", false: "WORSE"}[is > was == c.moreIsBetter]
				found = append(found, fmt.Sprintf("%s, %s: %v, was %v: %s", oldWords[0], c.name, is, was, verdict))
			}
		}
	}
	return found
}

// A figure that gets clearly better fails too, or a later change could lose the gain without notice.
func TestCoreMatchesBaseline(t *testing.T) {
	if !*update {
		long.Only(t) // It runs the whole benchmark.
	}
	rows, err := Run(t.Context(), Options{Adapter: core.Default, Workers: runtime.GOMAXPROCS(0)})
	require.NoError(t, err)
	for i, r := range rows {
		require.Empty(t, r.Broken, r.Outage)
		require.Equal(t, i > 0, r.NoLock() > 0, "%s: every outage, and nothing else, has to cost something", r.Outage)
	}

	var table bytes.Buffer
	require.NoError(t, WriteTable(&table, rows))
	if *update {
		require.NoError(t, os.WriteFile(coreTable, table.Bytes(), 0o666))
	}

	old, err := os.ReadFile(coreTable)
	require.NoError(t, err)
	if found := changes(t, string(old), table.String()); len(found) > 0 {
		t.Errorf("%s\n%s%s", strings.Join(found, "\n"), &table, advice)
	}
}

func TestGuardIgnoresOnlyNoise(t *testing.T) {
	table := func(change func(*Metrics)) string {
		f := Metrics{
			Runs: 10, Acquires: 10_000, Grants: 9000, Unanswered: 500, Expired: 50, Pauses: time.Minute, Dials: 90,
		}
		change(&f)
		var b strings.Builder
		require.NoError(t, WriteTable(&b, []Row{{Outage: "x", Metrics: f}}))
		return b.String()
	}
	before := table(func(*Metrics) {})
	require.Empty(t, changes(t, before, table(func(f *Metrics) { f.Grants, f.Expired = 8900, 60 })))

	for want, change := range map[string]func(*Metrics){
		"x, grants/s: 28, was 30: WORSE":      func(f *Metrics) { f.Acquires, f.Grants = 9400, 8400 },
		"x, no lock: 1300, was 1000: WORSE":   func(f *Metrics) { f.Acquires = 10_300 },
		"x, unanswered: 300, was 500: better": func(f *Metrics) { f.Unanswered = 300 },
		"x, hung: 1, was 0: WORSE":            func(f *Metrics) { f.Hung = 1 },
		"x, expired: 80, was 50: WORSE":       func(f *Metrics) { f.Expired = 80 },
		"x, pause: 7.5, was 6: WORSE":         func(f *Metrics) { f.Pauses = 75 * time.Second },
		"x, dials: 12, was 9: WORSE":          func(f *Metrics) { f.Dials = 120 },
	} {
		require.Equal(t, []string{want}, changes(t, before, table(change)))
	}
}

func TestMeter(t *testing.T) {
	const s = time.Second
	m := newMeter()
	for op := range trace.OpID(6) {
		m.observe(&trace.Event{Kind: trace.AcquireCalled, Op: op + 1})
		owner := trace.Owner{N: uint64(op)}
		m.observe(&trace.Event{Kind: trace.FrameWritten, Op: op + 1, Frame: wire.OpAcquire, Owner: owner})
	}
	for _, e := range []trace.Event{
		{Kind: trace.DialStarted},
		{Kind: trace.LockGranted},
		{Kind: trace.LockGranted},
		{Kind: trace.OutcomeReached, Op: 1, Outcome: trace.Granted, At: 4 * s},

		// Of two acquires that time out alike, only the first has got T.
		{Kind: trace.ReplyRead, Frame: wire.OpTimedOut, Owner: trace.Owner{N: 1}},
		{Kind: trace.OutcomeReached, Op: 2, Outcome: trace.Expired},
		{Kind: trace.OutcomeReached, Op: 3, Outcome: trace.Expired},
		{Kind: trace.OutcomeReached, Op: 4, Outcome: trace.Indeterminate},

		// The acquire 6 and a release never return. Neither Close nor the time after the last call counts.
		{Kind: trace.ReleaseCalled, Op: 7},
		{Kind: trace.LockFreed, Released: true},
		{Kind: trace.LockFreed},
		{Kind: trace.OutcomeReached, Op: 5, Outcome: trace.Granted, At: 100 * s},
		{Kind: trace.OutcomeReached, Op: trace.CloseOp, Outcome: trace.Closed},
	} {
		m.observe(&e)
	}
	want := Metrics{
		Runs: 1, Acquires: 6, Grants: 2, Unanswered: 2, Hung: 2, Locks: 2, Expired: 1, Pauses: 26 * s, Dials: 1,
	}
	require.Equal(t, want, m.finish())
}

func TestMeterTellsDenialsFromFailures(t *testing.T) {
	m := newMeter()
	owner := trace.Owner{N: 1}
	for _, e := range []trace.Event{
		{Kind: trace.AcquireCalled, Op: 1},
		{Kind: trace.FrameWritten, Op: 1, Frame: wire.OpAcquire, Owner: owner},
		{Kind: trace.ReplyRead, Frame: wire.OpBusy, Owner: owner},
		{Kind: trace.OutcomeReached, Op: 1, Outcome: trace.Refused},
		{Kind: trace.AcquireCalled, Op: 2},
		{Kind: trace.OutcomeReached, Op: 2, Outcome: trace.NotSent},
	} {
		m.observe(&e)
	}
	// Without any grant, the pause is the whole run.
	require.Equal(t, Metrics{Runs: 1, Acquires: 2, Unanswered: 1, Pauses: scenario.OutageCallsEnd}, m.finish())
}

func TestEveryMetricIsSummed(t *testing.T) {
	one := Metrics{1, 2, 3, 4, 5, 6, 7, 8, 9}
	sum := one
	sum.add(one)
	require.Equal(t, Metrics{2, 4, 6, 8, 10, 12, 14, 16, 18}, sum)
}

// The simulator adapts most scenarios to a client that is slow, a real process, or on wire 0.4. That would make the
// figures of two clients incomparable.
func TestEveryClientGetsTheSameWorkload(t *testing.T) {
	for _, s := range &scenario.Outages {
		ours := s.Draw(noDraws{}, core.Default, sim.Spec{})
		for _, traits := range []trace.Traits{
			{}, {Sockets: true}, {Sockets: true, Wire: trace.Wire04},
		} {
			other := &adapter.Adapter{Cost: 100, Traits: func(any) trace.Traits { return traits }}
			p := s.Draw(noDraws{}, other, sim.Spec{})
			p.Net.Conns = ours.Net.Conns
			p.Traits, p.Policy, p.Names, p.QuiescentIn = ours.Traits, ours.Policy, ours.Names, ours.QuiescentIn
			require.Equal(t, ours, p, "%s, %+v", s.Name, traits)
		}
	}
}

// noDraws answers every draw with the first option.
type noDraws struct{}

func (noDraws) Choose(choice.Label, int) int { return 0 }

// faulty is a core whose effects are edited.
type faulty struct {
	demux.Core
	edit func(*demux.Effect)
}

func (f faulty) Step(now demux.Time, in *demux.Input) []demux.Effect {
	effects := f.Core.Step(now, in)
	for i := range effects {
		f.edit(&effects[i])
	}
	return effects
}

func faultyAdapter(edit func(*demux.Effect)) *adapter.Adapter {
	return core.New(func(o demux.Options) (demux.Core, error) {
		m, err := demux.New(o)
		return faulty{Core: m, edit: edit}, err
	})
}

func TestBrokenRuleIsNamed(t *testing.T) {
	lies := faultyAdapter(func(e *demux.Effect) {
		if e.Outcome == demux.Indeterminate {
			e.Outcome = demux.NotSent
		}
	})
	jobs := []job{{Spec: sim.Spec{Scenario: "lost-replies"}}}
	results, err := runAll(t.Context(), Options{Adapter: lies, Workers: 1}, jobs)
	require.NoError(t, err)
	require.False(t, results[0].Result.Fails())

	var row Row
	row.add(&results[0])
	require.Subset(t, row.Broken, []string{"ends-sent", "not-sent"})
	require.Greater(t, row.Acquires, 500, "the run goes on after a violation")
}

func TestRuleBrokenBeforeTheOutageIsNamed(t *testing.T) {
	lied := false
	liesOnce := faultyAdapter(func(e *demux.Effect) {
		if e.Outcome == demux.Released && !lied {
			e.Outcome, lied = demux.NotFound, true
		}
	})
	jobs := []job{{Spec: sim.Spec{Scenario: "reset"}}}
	results, err := runAll(t.Context(), Options{Adapter: liesOnce, Workers: 1}, jobs)
	require.NoError(t, err)
	require.NotEmpty(t, results[0].Result.Violations)

	var row Row
	row.add(&results[0])
	require.Contains(t, row.Broken, "match")
}

func TestPanicEndsTheBenchmark(t *testing.T) {
	_, err := Run(t.Context(), Options{Adapter: faultyAdapter(func(*demux.Effect) { panic("bug") }), Workers: 2})
	require.ErrorContains(t, err, "seed 0 of no-outage cannot be measured: panic")
}

// A spinning core always asks to be woken immediately.
type spinning struct{ *demux.Machine }

func (spinning) Deadline() demux.Time { return 0 }

func TestBusyLoopEndsTheBenchmark(t *testing.T) {
	a := core.New(func(o demux.Options) (demux.Core, error) {
		m, err := demux.New(o)
		return spinning{m}, err
	})
	_, err := Run(t.Context(), Options{Adapter: a, Workers: 1})
	require.ErrorContains(t, err, "cannot be measured: quiescence:busy-loop")
}

func TestCancelEndsTheBenchmark(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	_, err := Run(ctx, Options{Adapter: core.Default, Workers: 2, Progress: func(_, _ uint64) { cancel() }})
	require.ErrorIs(t, err, context.Canceled)
}
