package simtest

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/property"
	"ticketing/sim/simtest/long"
	"ticketing/sim/spec"
	"ticketing/sim/tool/report/timeline"
	"ticketing/sim/tool/sweep"
)

// contended makes an acquire time out in about three runs of four, which exposes the faulty cores in these tests.
var contended = sim.Spec{Scenario: "calm", Clients: 3, Callers: 8, Keys: 1, Ops: 32}

func TestSeeds(t *testing.T) { Run(t, Options{Seeds: 10}) }

// Run compiles the guest that the Spec names. ".ci/run sweep" gives the same client many more seeds.
func TestPlainClient(t *testing.T) {
	long.Only(t)
	Run(t, Options{Client: "../example", Seeds: 10})
}

func TestInvalidOptions(t *testing.T) {
	for want, o := range map[string]Options{
		"an Adapter is set along with": {Spec: sim.Spec{Client: "."}, Adapter: core.Default},
		"cannot compile ./missing":     {Spec: sim.Spec{Client: "./missing"}, Known: "lost-update"},
		"is not a built-in rule":       {Known: "value"},
		"is not a violation ID":        {Known: "values=0.01%"},
		"no-such-scenario":             {Spec: sim.Spec{Scenario: "no-such-scenario"}},
	} {
		_, err := Failures(o)
		require.ErrorContains(t, err, want)
	}
}

func TestChecks(t *testing.T) {
	committed := contended
	committed.Checks = spec.Checks(rule.SetOf("committed"))
	failures, err := Failures(Options{Spec: committed, Adapter: wrongCore, Seeds: 20})
	require.NoError(t, err)
	require.NotEmpty(t, failures)
	require.Equal(t, "committed", failures[0].Property)
}

// withShare returns the options for a faulty client whose violation is known, with the given share of the seeds.
func withShare(share string) Options {
	busy := core.New(demuxtest.New(demuxtest.BusyForTimedOut))
	return Options{Spec: contended, Known: spec.Known("values=" + share), Adapter: busy, Seeds: 40}
}

func TestKnownViolationIsLimitedToItsPercentage(t *testing.T) {
	failures, err := Failures(withShare("34%")) // Up to three times the share is accepted.
	require.NoError(t, err)
	require.Empty(t, failures)

	failures, err = Failures(withShare("5%"))
	require.NoError(t, err)
	require.Len(t, failures, 1)
	require.Equal(t, "values:outcome-reached.busy:reply-read", failures[0].ID())
}

// forgetfulCore has a CopyFrom that copies nothing. Only the repetition of a seed on copies shows that.
type forgetfulCore struct{ demux.Core }

func (forgetfulCore) CopyFrom(demux.Core) {}

func newForgetfulCore(o demux.Options) (demux.Core, error) {
	c, err := demux.New(o)
	return forgetfulCore{Core: c}, err
}

func TestSeedsAreRepeated(t *testing.T) {
	a := core.New(newForgetfulCore)
	failures, err := Failures(Options{Scenario: "calm", Ops: 8, Adapter: a, First: 120, Seeds: 10})
	require.NoError(t, err)
	require.Len(t, failures, 1)
	require.True(t, property.NeedsRepeat(failures[0].Property), failures[0].ID())
}

// Only this module's core is held to the coverage probes. Another Adapter need not have them.
func TestMissedProbeIsAnError(t *testing.T) {
	total := sweep.Total{Scenario: spec.Mix,
		Seeds: 10_000, Verdicts: map[sim.Verdict]uint64{sim.Pass: 10_000},
		Probes: map[string]uint64{"match/acquire": 0}}
	total.Summary.Checkable = 1
	total.Summary.Scorecard[rule.Causes].Exercised = 1
	ours, err := Options{}.resolve(t.Context(), false)
	require.NoError(t, err)
	require.ErrorContains(t, ours.checkShortfalls(total), "match/acquire")

	other, err := Options{Adapter: wrongCore}.resolve(t.Context(), false)
	require.NoError(t, err)
	require.NoError(t, other.checkShortfalls(total))
}

// panickingClient is a user's own implementation of sim.Client.
type panickingClient struct{ sim.Client }

func (c panickingClient) Step(trace.Time, *adapter.Input) ([]adapter.Effect, error) {
	c.handle()
	return nil, nil
}

func (panickingClient) handle() { panic("a bug") }

func TestPanicShowsFileAndCallers(t *testing.T) {
	a := *core.Default
	a.New = func() sim.Client { return panickingClient{Client: core.Default.New()} }
	failures, err := Failures(Options{Adapter: &a, Seeds: 1})
	require.NoError(t, err)
	require.Len(t, failures, 1)
	require.Regexp(t, `^FAIL: panic: a bug\n`+
		` +at \S+\.handle, simtest_test\.go:\d+\n +at \S+\.Step, simtest_test\.go:\d+\n`,
		timeline.Describe(&failures[0]))
}

// wrongCore reports every denied acquire as granted.
var wrongCore = core.New(demuxtest.New(grantForTimedOut))

func grantForTimedOut(c demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
	effects := c.Step(now, in)
	for i := range effects {
		if e := &effects[i]; e.Outcome == demux.TimedOut {
			e.Outcome = demux.Granted
			e.Token = 1
			e.Lease = 1000
		}
	}
	return effects
}

// childEnv is set in the process that runChild starts.
const childEnv = "SIMTEST_CHILD"

// TestWrongCore fails when TestFailure runs it.
func TestWrongCore(t *testing.T) {
	if os.Getenv(childEnv) == "" {
		t.Skip("TestFailure runs this test, which fails")
	}
	wrongCore.ShrinkSteps = 5000 // any short run will do, and this process runs no other test
	Run(t, Options{Spec: contended, Seeds: 10, Adapter: wrongCore})
}

// A failing seed becomes a subtest with a counterexample, a command that reproduces it, and a page.
func TestFailure(t *testing.T) {
	dir := t.TempDir()
	out, _ := runChild(t, "1", "-test.run=^TestWrongCore$", "-test.artifacts", "-test.outputdir="+dir)
	require.Regexp(t, `--- FAIL: TestWrongCore/sweep/seed=\d+ `, out)
	require.Contains(t, out, "The client ignored, rejected or misreported a “timed out” or “not found” reply.")
	require.Regexp(t, `\n +\d+ +[0-9.]+  the acquire by caller \d of client \d ends: granted`, out)
	require.Regexp(t, `go test ticketing/sim/simtest -artifacts -run '\^TestWrongCore\$/\^sweep\$/\^seed=\d+\$'`, out)

	page := regexp.MustCompile(`page: (.*)`).FindStringSubmatch(out)
	require.NotNil(t, page, out)
	require.Contains(t, page[1], dir)
	require.FileExists(t, page[1])
}

func TestChangedSince(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "a.go")
	require.NoError(t, os.WriteFile(file, nil, 0o666))
	began := time.Unix(1e9, 0)
	require.NoError(t, os.Chtimes(dir, time.Time{}, began.Add(-time.Hour)))
	for saved, want := range map[time.Duration]bool{-time.Minute: false, time.Minute: true} {
		require.NoError(t, os.Chtimes(file, time.Time{}, began.Add(saved)))
		require.Equal(t, want, changedSince(dir, began))
		require.Equal(t, want, changedSince(file, began))
	}
}
