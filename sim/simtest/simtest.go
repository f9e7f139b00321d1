// Package simtest simulates a range of seeds from a Go test, using either this module's client or your own:
//
//	func TestSeeds(t *testing.T) {
//		simtest.Run(t, simtest.Options{Spec: sim.Spec{Client: "./simguest"}})
//	}
//
// It applies the same checks as "ticketsim sweep". In particular:
//
//   - Some seeds are repeated to verify that the client is deterministic.
//   - A known violation must not occur much more often than its declared percentage.
//   - A sufficiently long sweep of the core must hit its coverage probes.
//
// Each distinct failure is reported as a subtest, whose log shows the violated property, a shrunk counterexample and a
// command to reproduce it. Use go test -artifacts to also save an HTML report of the run.
//
// See sim/README.md for how to connect a client.
package simtest

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"testing"
	"time"

	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/adapter/process"
	"ticketing/sim/adapter/wasm"
	"ticketing/sim/spec"
	"ticketing/sim/tool/display"
	"ticketing/sim/tool/gotest"
	"ticketing/sim/tool/output"
	"ticketing/sim/tool/report"
	"ticketing/sim/tool/report/timeline"
	"ticketing/sim/tool/session"
	"ticketing/sim/tool/sweep"
)

// Options configure a sweep. The zero value tests this module's core on a mix of all scenarios.
type Options struct {
	// Spec specifies what to simulate. To test your own client, set one of these fields:
	//
	//   - Client is the import path or relative path of a main package that connects a Go client to the simulator; see
	//     [wasm.Build]. Relative paths start at the test's directory. The test result is cached until the client's
	//     sources change.
	//   - Driver is a command that connects a client written in any language. It runs in the test's directory; see
	//     [process.Open]. The test result is never cached.
	sim.Spec
	// Known lists the violations that do not fail the test, in the format of [spec.ParseKnown].
	Known spec.Known
	// Adapter provides the client under test if Spec does not name one. To test a modified core, see package
	// sim/adapter/core.
	Adapter *adapter.Adapter
	// First is the first seed.
	First uint64
	// Seeds is the number of seeds to run. The default is 2,000, or 200 for a slow client such as a WebAssembly guest.
	// That takes a few CPU-seconds for the core, and 10 to 20 for the example guest, plus the time to compile it. Under
	// go test -short, [Run] uses a tenth of the default.
	Seeds uint64

	began     time.Time // a time before the client was compiled
	hasProbes bool      // coverage probes are enforced; true only for this module's core
}

const (
	seedsDefault  = 2000
	seedsSlow     = 200
	failuresMax   = 5
	shrinkTimeout = 10 * time.Second // applies to each failure separately
	reserveMax    = time.Minute      // maximum time reserved for reporting before the test's deadline
)

// resolve validates o and fills in its Adapter and the default number of seeds.
func (o Options) resolve(ctx context.Context, short bool) (_ Options, err error) {
	o.began = time.Now()
	if o.Known, err = spec.ParseKnown(string(o.Known)); err != nil { // Known's methods assume valid entries.
		return o, fmt.Errorf("simtest: Known: %w", err)
	}
	if o.Spec, err = o.Canonical(); err != nil {
		return o, fmt.Errorf("simtest: %w", err)
	}
	mayHaveOwnChecks := o.Adapter != nil || o.Client != "" && o.Client != wasm.Full
	if err := o.Known.CheckBuiltIn(); err != nil && !mayHaveOwnChecks {
		return o, fmt.Errorf("simtest: Known: %w", err)
	}
	switch {
	case o.OnlyClient() == sim.Spec{}:
		o.Adapter = cmp.Or(o.Adapter, core.Default)
		o.hasProbes = o.Adapter == core.Default
	case o.Adapter != nil:
		err = errors.New("an Adapter is set along with Client or Driver")
	case o.Driver != "":
		o.Adapter, err = process.Open(ctx, o.Driver)
	default:
		o.Adapter, err = wasm.Build(ctx, o.Client)
	}
	if err != nil {
		return o, fmt.Errorf("simtest: %w", err)
	}

	seeds := uint64(seedsDefault)
	if o.Adapter.Cost > 1 {
		seeds = seedsSlow
	}
	if short {
		seeds /= 10
	}
	o.Seeds = cmp.Or(o.Seeds, seeds)
	if o.Seeds > math.MaxUint64-o.First {
		return o, fmt.Errorf("simtest: %d seeds starting at %d overflow uint64", o.Seeds, o.First)
	}
	return o, nil
}

// Run runs the seeds in a subtest named "sweep" and reports each failure (see [Failures]) in a nested subtest named
// "seed=N". If go test -run selects one of these subtests, only that seed runs, regardless of First and Seeds.
//
// Run stops shortly before the test's deadline, reports what it found, and fails the test if any seeds are left. It
// also announces each finding on stderr immediately, because the test's log is lost if the process is killed.
//
// A client crash or hang is reported like any other failure. To make this possible for in-process clients, Run
// re-executes the test binary as a worker process, which runs the test up to this call. The test must have the same
// name in the worker, so do not put timestamps or random numbers in subtest names. Guests and drivers need no worker.
func Run(t *testing.T, o Options) {
	t.Helper()
	t.Run("sweep", func(t *testing.T) {
		sweepCtx, shrinkCtx := deadlines(t)
		if sweepCtx.Err() != nil {
			t.Fatal("simtest: ran no seeds because the test's deadline is near; raise go test -timeout")
		}
		o, err := o.resolve(t.Context(), testing.Short())
		if err != nil {
			t.Fatal(err)
		}
		o.Adapter = isolate(t, o.Adapter)
		o.reportFailures(shrinkCtx, t, o.findFailures(sweepCtx, t))
	})
}

// deadlines returns contexts that stop the sweep and the shrinker before the test times out. The sweep stops first,
// leaving some time in reserve. Half of the reserve is for shrinking failures, and the other half is for letting runs
// in progress finish.
//
// The reserve is computed from the total timeout. If it were computed from the time remaining, each successive sweep in
// a test binary would leave a smaller reserve.
func deadlines(t *testing.T) (sweepCtx, shrinkCtx context.Context) {
	deadline, ok := t.Deadline()
	if !ok {
		return t.Context(), t.Context()
	}
	timeout := flag.Lookup("test.timeout").Value.(flag.Getter).Get().(time.Duration)
	reserve := min(timeout/3, reserveMax)

	sweepCtx, cancelSweep := context.WithDeadline(t.Context(), deadline.Add(-reserve))
	t.Cleanup(cancelSweep)
	shrinkCtx, cancelShrink := context.WithDeadline(t.Context(), deadline.Add(-reserve/2))
	t.Cleanup(cancelShrink)
	return sweepCtx, shrinkCtx
}

// A failure holds a failing run's result and the information needed to repeat it.
type failure struct {
	rerun  rerun
	result sim.Result
}

// findFailures sweeps until ctx is done, or runs the one seed that go test -run selects. It fails t on any error.
func (o Options) findFailures(ctx context.Context, t *testing.T) []failure {
	defer declareInputs(t.Context(), o.Adapter, o.began)
	if r, ok := parseRerun(gotest.Selected(t.Name())); ok {
		return o.runSelected(t, r)
	}

	announcer := report.Announcer{Out: os.Stderr, Command: func(seed uint64, knownID string) string {
		return rerun{seed, knownID}.command(t.Name())
	}}
	total, failures, err := o.sweep(ctx, announcer.Update)
	if limit, ok := errors.AsType[*sweep.LimitError](err); ok {
		t.Errorf("%v\nto run seed %d alone: %s", err, limit.Seeds.From, rerun{seed: limit.Seeds.From}.command(t.Name()))
	} else if err != nil {
		t.Error(err)
	}
	if names := total.NotInjected(); names != nil {
		t.Log("no seed injected these faults:", names)
	}
	if o.Known != "" {
		t.Log("violations and the percentage of seeds affected:\n" + report.KnownText(total))
	}
	return failures
}

// runSelected runs r and returns its failure, if any. It repeats the run, in case the failure was nondeterminism.
func (o Options) runSelected(t *testing.T, r rerun) []failure {
	s := session.New(o.Adapter)
	defer s.Close()
	s.Known = r.known(o.Known)
	run, err := s.Investigate(t.Context(), session.Request{Seed: r.seed, Spec: o.Spec, Repeat: true})
	if err != nil {
		t.Error(err)
	}
	if res := run.Result; run.Fails() {
		(&report.Announcer{Out: os.Stderr}).Found(res.ID(), fmt.Sprint("seed ", res.Seed), r.command(t.Name()))
		return []failure{{r, res}}
	}
	t.Run(r.String(), func(*testing.T) {}) // Otherwise go test would warn that -run matches nothing.
	return nil
}

// reportFailures reports each failure in its own subtest. Once ctx is done, it skips shrinking and replaying.
func (o Options) reportFailures(ctx context.Context, t *testing.T, failures []failure) {
	for _, f := range failures {
		command := f.rerun.command(t.Name())
		passed := t.Run(f.rerun.String(), func(t *testing.T) { o.explain(ctx, t, f, command) })
		if passed { // -run, -skip or -failfast kept the subtest from running.
			t.Errorf("seed %d fails with %s", f.result.Seed, f.result.ID())
		}
	}
}

// Failures runs the seeds and returns one example run for each distinct failure, ordered by [sweep.Ranked]. Use it in
// tests that expect a client to fail. The sweep stops after about five distinct failures. If a known violation occurred
// much more often than declared, the first run that hit it is appended to the results.
//
// Failures returns an error if the options are invalid or the client cannot be built or started. It also returns an
// error if the sweep tested too little, for example if no seed exercised one of the selected checks; see
// [sweep.Total.Shortfalls].
//
// Unlike [Run], Failures does not start a worker process. If an in-process client crashes or hangs, so does the test,
// unless the client is wrapped with [session.Isolate]. Guests and drivers are always isolated.
func Failures(o Options) ([]sim.Result, error) {
	o, err := o.resolve(context.Background(), false)
	if err != nil {
		return nil, err
	}
	defer declareInputs(context.Background(), o.Adapter, o.began)
	_, failures, err := o.sweep(context.Background(), func(*sweep.Total) {})
	var results []sim.Result
	for _, f := range failures {
		results = append(results, f.result)
	}
	return results, err
}

// sweep does the work of Failures and also returns the sweep's totals. It returns an error if ctx is done before all
// seeds have run. The caller must already have filled in the options by calling resolve.
func (o Options) sweep(ctx context.Context, progress func(*sweep.Total)) (*sweep.Total, []failure, error) {
	total, err := sweep.Run(ctx, sweep.Options{
		Spec: o.Spec, Known: o.Known, Seeds: sweep.Range{From: o.First, To: o.First + o.Seeds},
		Adapter: o.Adapter, Workers: 1, FindingsMax: failuresMax,
		Progress: func(total *sweep.Total) error {
			progress(total)
			return nil
		},
	})
	var failures []failure
	for _, f := range sweep.Ranked(total.Failures()) {
		failures = append(failures, failure{rerun{seed: f.Example.Seed}, f.Example})
	}
	if err != nil && !errors.Is(err, sweep.ErrFindingsMax) && !errors.Is(err, sweep.ErrCrashesMax) {
		return total, failures, err
	}

	s := session.New(o.Adapter)
	defer s.Close()
	for _, id := range total.ViolationIDs() {
		if !total.TooFrequent(id) {
			continue
		}
		// Rerun the seed without accepting the violation, so that it fails and is reported like any other failure.
		r := rerun{seed: total.Violations[id].FirstSeed, knownID: id}
		s.Known = r.known(o.Known)
		run, err := s.Investigate(context.Background(), session.Request{Seed: r.seed, Spec: total.Spec})
		if err != nil {
			return total, failures, err
		}
		if !run.Fails() {
			seen := sim.Result{Seed: r.seed, Spec: run.Result.Spec, Verdict: sim.Violation, Property: id}
			run.Result = session.Unrepeatable(seen, run.Result)
		}
		failures = append(failures, failure{r, run.Result})
	}

	if ctx.Err() != nil && total.Seeds < o.Seeds {
		return total, failures, fmt.Errorf("simtest: stopped after %d of %d seeds because the test's deadline is "+
			"near; raise go test -timeout, or lower Seeds", total.Seeds, o.Seeds)
	}
	return total, failures, o.checkShortfalls(*total)
}

// checkShortfalls returns an error listing everything the sweep should have tested but did not.
func (o Options) checkShortfalls(total sweep.Total) (err error) {
	if !o.hasProbes {
		total.Probes = nil
	}
	for _, s := range total.Shortfalls() {
		err = errors.Join(err, fmt.Errorf("simtest: %v: %s", s.Verdict, s.Reason))
	}
	return err
}

// explain shrinks a failing run, writes its HTML report and fails t with the counterexample.
func (o Options) explain(ctx context.Context, t *testing.T, f failure, command string) {
	t.Helper()
	res := f.result
	described := display.Inert(timeline.Describe(&res))
	if !session.Reproducible(&res) { // The seed passes when run alone, so there is nothing to shrink.
		t.Errorf("seed %d: %s\n%s%s", res.Seed, res.Title(), described, command)
		return
	}
	if ctx.Err() != nil {
		t.Errorf("%s    of seed %d, not shrunk because the test's deadline is near\n%s", described, res.Seed, command)
		return
	}

	s := session.New(o.Adapter)
	defer s.Close()
	s.Known = f.rerun.known(o.Known)

	ctx, cancel := context.WithTimeout(ctx, shrinkTimeout)
	defer cancel()
	run, err := s.Investigate(ctx, session.Request{Seen: session.Seen(&res), Shrink: 1, Page: true})
	if err != nil {
		t.Error(err)
	}
	run.Timeline.Run.Command = command
	name := filepath.Join(t.ArtifactDir(), "run.html")
	if err := output.Write(name, func(w io.Writer) error { return report.WriteRun(w, run.Timeline) }); err != nil {
		t.Errorf("writing the page: %v", err)
	}
	text := fmt.Sprintf("seed %d: %s\npage: %s\n%s%s", res.Seed, res.Title(), name, run.Timeline.RunText(), command)
	t.Error(display.Inert(text))
}
