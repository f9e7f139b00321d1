// Package simtest runs a small sweep inside go test, on this module's client or on your own:
//
//	func TestSeeds(t *testing.T) {
//		simtest.Run(t, simtest.Options{Package: "./simguest"})
//	}
//
// Each distinct failure becomes a subtest. Its log has the violated property, a shrunk counterexample and the command
// that reproduces it. To keep an HTML page of the run as well, use go test -artifacts.
//
// See sim/adapter/README.md for how to connect a client.
package simtest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/process"
	"ticketing/sim/adapter/wasm"
	"ticketing/sim/replay"
	"ticketing/sim/report"
	"ticketing/sim/sweep"
)

// Options configure a sweep. The zero value tests this module's core on a mix of all scenarios.
type Options struct {
	// Package is the main package that connects a Go client to the simulator, as an import path or relative to the
	// directory of the test. See [wasm.Build]. go test does not know that the test depends on it, so pass -count=1
	// unless the test imports the code that you have changed.
	Package string
	// Driver is the command that connects a client in any language, run in the directory of the test. See
	// [process.Open]. Pass -count=1, as for Package.
	Driver string
	// Adapter is the client under test if it is neither. For a changed core, see package sim/adapter/core.
	Adapter *adapter.Adapter
	// Checks selects the checks. The default is all.
	Checks sim.Checks
	// Scenario is one of [sim.Scenarios]. The default is [sim.Mix].
	Scenario string
	// Nodes, Clients and Keys fix the size of the cluster, as in [sim.Config]. The seed draws those that are zero.
	Nodes, Clients, Keys int
	// Faults is a list such as "drop=0.2,leader-change,others=0"; see [sim.Config]. The seed draws whatever it omits.
	Faults string
	// Known lists the violations that do not fail the test; see [sweep.LoadKnown].
	Known sim.Known
	// First is the first seed.
	First uint64
	// Seeds is the number of seeds. The default takes seconds: 2,000, or 200 for a slow client such as a Package.
	// Under go test -short, [Run] uses a tenth of the default.
	Seeds uint64
}

const (
	seedsDefault  = 2000
	seedsSlow     = 200
	failuresMax   = 5
	shrinkTimeout = 10 * time.Second // applies to each failure separately
)

// resolve returns o with an Adapter for its Package or Driver, and with the default number of seeds if it has none.
func (o Options) resolve(ctx context.Context, short bool) (_ Options, err error) {
	if o.Driver != "" {
		if o.Package != "" || o.Adapter != nil {
			return o, errors.New("simtest: Driver is set along with Package or Adapter")
		}
		if o.Adapter, err = process.Open(ctx, o.Driver); err != nil {
			return o, fmt.Errorf("simtest: %w", err)
		}
		o.Driver = ""
	}
	if o.Package != "" {
		if o.Adapter != nil {
			return o, errors.New("simtest: both Package and Adapter are set")
		}
		if o.Adapter, err = wasm.Build(ctx, o.Package); err != nil {
			return o, fmt.Errorf("simtest: %w", err)
		}
		o.Package = ""
	}

	seeds := uint64(seedsDefault)
	if o.Adapter != nil && o.Adapter.Cost > 1 {
		seeds = seedsSlow
	}
	if short {
		seeds /= 10
	}
	o.Seeds = cmp.Or(o.Seeds, seeds)
	return o, nil
}

func (o Options) config() sim.Config {
	return sim.Config{
		Scenario: o.Scenario, Checks: o.Checks, Nodes: o.Nodes, Clients: o.Clients, Keys: o.Keys, Faults: o.Faults,
		Known: o.Known,
	}
}

// Run runs the seeds and reports each of the [Failures] as a failing subtest named "seed=N".
//
// A client that crashes or hangs is a failure like any other. To that end, unless the client is a guest or a
// driver, the test binary is started again as a worker process, in which the test runs up to this call.
func Run(t *testing.T, o Options) {
	t.Helper()
	if !isolate(t, &o) {
		return
	}
	o, err := o.resolve(t.Context(), testing.Short())
	if err != nil {
		t.Fatal(err)
	}
	failures, err := Failures(o)
	if err != nil {
		t.Fatal(err)
	}

	for _, res := range failures {
		t.Run(fmt.Sprintf("seed=%d", res.Seed), func(t *testing.T) { explain(t, o.Adapter, res) })
	}
}

// Failures runs the seeds and returns the first failing run of each signature, stopping at five. Use it in a test that
// expects a client to fail. It returns an error if the options are invalid, or the client cannot be built or started.
//
// Unlike [Run], it survives a crash or hang only if the client is a guest or a driver, or comes from
// [sweep.Isolate]. It then stops.
func Failures(o Options) (failures []sim.Result, err error) {
	if o, err = o.resolve(context.Background(), false); err != nil {
		return nil, err
	}
	s := sweep.NewSession(o.Adapter)
	defer s.Close()

	seen := map[string]bool{}
	for i := range o.Seeds {
		res, err := s.Run(o.First+i, o.config())
		if err = cmp.Or(err, sweep.Untestable(&res)); err != nil {
			return nil, err
		}

		if sweep.Fails(&res) && !seen[res.Signature()] {
			seen[res.Signature()] = true
			res.Evidence = slices.Clone(res.Evidence) // The runner may reuse the slice.
			if res.Driver() != "" {
				res = s.CheckDeterminism(res)
			}
			failures = append(failures, res)
		}
		if len(failures) == failuresMax || sweep.Crashed(&res) {
			break
		}
	}
	return failures, nil
}

// explain shrinks a failing run, writes its page, and fails t with the counterexample.
func explain(t *testing.T, a *adapter.Adapter, res sim.Result) {
	t.Helper()
	s := sweep.NewSession(a)
	defer s.Close()

	original, _, err := replay.Record(s, res.Seed, res.Spec.Apply(sim.Config{Repeat: sim.NeedsRepeat(res.Property)}))
	if err != nil {
		t.Fatal(err)
	}

	files := []*replay.File{original}
	ctx, cancel := context.WithTimeout(t.Context(), shrinkTimeout)
	defer cancel()
	if shrunk, _, err := s.Shrink(ctx, original); err == nil && shrunk.Step < original.Step {
		files = []*replay.File{shrunk, original}
		_, res, _ = shrunk.Replay(s, sim.Config{})
	}
	description := report.Describe(&res) + fmt.Sprintf("    of seed %d%s\n", res.Seed, report.AtCommit(report.Commit()))

	command := fmt.Sprintf("go test -artifacts -run '^%s$'", strings.ReplaceAll(t.Name(), "/", "$/^"))
	page := report.Explain(s, files...)
	for _, timeline := range page.Timelines {
		timeline.Run.Command = command
	}
	name := filepath.Join(t.ArtifactDir(), "run.html")
	if err := report.WriteFile(name, page.Write); err != nil {
		t.Errorf("writing the page: %v", err)
	}

	shortest := page.Timelines[0]
	t.Errorf("%s\n%s%s\n%s\npage: %s", shortest.Run.Title, description, shortest.Text(), command, name)
}
