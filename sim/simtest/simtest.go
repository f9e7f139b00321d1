// Package simtest runs a small sweep inside go test, on this module's client core or on one of your own:
//
//	func TestSeeds(t *testing.T) {
//		simtest.Run(t, simtest.Options{Core: newCore})
//	}
//
// Each distinct failure becomes a subtest. Its log has the violated property, a shrunk counterexample and the command
// that reproduces it. To keep an HTML page of the run as well, use go test -artifacts.
package simtest

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"ticketing/client/demux"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/replay"
	"ticketing/sim/report"
	"ticketing/sim/sweep"
)

// Options configure a sweep. The zero value tests this module's core on a mix of all scenarios.
type Options struct {
	// Core creates the core under test. It is checked for linearizability and against the invariants, but not against
	// the reference model, so it may have its own policy where the protocol leaves a choice. If Core is nil, this
	// module's core runs, with all three checks.
	Core func(demux.Options) (demux.Core, error)
	// Scenario is one of [sim.Scenarios]. The default is [sim.Mix].
	Scenario string
	// First is the first seed.
	First uint64
	// Seeds is the number of seeds. The default of 2,000 takes about a second; under go test -short, [Run] uses 200.
	Seeds uint64
}

const (
	seedsDefault  = 2000
	seedsShort    = 200
	failuresMax   = 5
	shrinkTimeout = 10 * time.Second // applies to each failure separately
)

func (o Options) adapter() *adapter.Adapter {
	if o.Core == nil {
		return nil
	}
	return core.New(o.Core)
}

// Run runs the seeds and reports each of the [Failures] as a failing subtest named "seed=N".
func Run(t *testing.T, o Options) {
	t.Helper()
	if o.Seeds == 0 && testing.Short() {
		o.Seeds = seedsShort
	}
	failures, err := Failures(o)
	if err != nil {
		t.Fatal(err)
	}

	for _, res := range failures {
		t.Run(fmt.Sprintf("seed=%d", res.Seed), func(t *testing.T) { explain(t, sweep.NewSession(o.adapter()), res) })
	}
}

// Failures runs the seeds and returns the first failing run of each signature, stopping at five. Use it in a test that
// expects a core to fail. The only error is an unknown scenario.
func Failures(o Options) (failures []sim.Result, err error) {
	s := sweep.NewSession(o.adapter())
	seen := map[string]bool{}
	for i := range cmp.Or(o.Seeds, seedsDefault) {
		res, err := s.Run(o.First+i, sim.Config{Scenario: o.Scenario})
		if err != nil {
			return nil, err
		}

		if sweep.Fails(&res) && !seen[res.Signature()] {
			seen[res.Signature()] = true
			res.Evidence = slices.Clone(res.Evidence) // The runner may reuse the slice.
			failures = append(failures, res)
		}
		if len(failures) == failuresMax {
			break
		}
	}
	return failures, nil
}

// explain shrinks a failing run, writes its page, and fails t with the counterexample.
func explain(t *testing.T, s *sweep.Session, res sim.Result) {
	t.Helper()
	original, _, err := replay.Record(s, res.Seed, sim.Config{Scenario: res.Scenario})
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
	description := report.Describe(&res)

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
