// Package simtest runs simulated worlds inside go test. It is for those who change the core of the client, and for
// those who bring a core of their own.
//
// Each failing seed is a subtest. Its log says what is wrong, tells the shortest run that fails alike, and has the
// command that repeats it. A page that shows the run is kept with
//
//	go test -artifacts
package simtest

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ticketing/sim"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/replay"
	"ticketing/sim/report"
	"ticketing/sim/sweep"
)

// Options say what runs. The zero Options run the core that ships.
type Options struct {
	// Core makes a core of your own. It is judged by what callers see and by what really happened, but not by the
	// specification: it may decide where the protocol leaves a choice. nil: the core that ships, which must do what the
	// specification does, in each step.
	Core     cluster.NewCore
	Scenario string // see ticketsim sweep --help. "": a mix of all
	First    uint64 // seed
	Seeds    uint64 // how many. 0: 2,000, which take about a second, or 200 with go test -short
}

const (
	seedsDefault = 2000
	seedsShort   = 200
	failuresMax  = 5                // kinds of failures after which Run ends
	shrinkMax    = 10 * time.Second // for one failure
)

// Run runs the seeds. Of each kind of failure, the first seed becomes a subtest, which fails.
func Run(t *testing.T, o Options) {
	t.Helper()
	switch {
	case o.Seeds == 0 && testing.Short():
		o.Seeds = seedsShort
	case o.Seeds == 0:
		o.Seeds = seedsDefault
	}
	newRunner := sim.NewRunner
	if o.Core != nil {
		newRunner = func() *sim.Runner { return sim.NewRunnerWithoutReference(o.Core) }
	}
	s := sweep.NewSession(newRunner)
	found := map[string]bool{}
	for seed := o.First; seed-o.First < o.Seeds && len(found) < failuresMax; seed++ {
		res, err := s.Run(seed, sim.Config{Scenario: o.Scenario})
		if err != nil {
			t.Fatal(err)
		}
		if kind := res.Signature(); sweep.Fails(&res) && !found[kind] {
			found[kind] = true
			t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) { explain(t, s, res) })
		}
	}
}

// explain makes a test fail with the reasons of a failing run.
func explain(t *testing.T, s *sweep.Session, res sim.Result) {
	t.Helper()
	command := fmt.Sprintf("go test -artifacts -run '^%s$'", strings.ReplaceAll(t.Name(), "/", "$/^"))
	whole, _, err := replay.Record(s, res.Seed, sim.Config{Scenario: res.Scenario})
	if err != nil {
		t.Fatal(err)
	}
	cases := []*replay.File{whole}
	ctx, cancel := context.WithTimeout(t.Context(), shrinkMax)
	defer cancel()
	if short, _, err := s.Shrink(ctx, whole); err == nil && short.Step < whole.Step {
		cases = []*replay.File{short, whole}
		_, res, _ = short.Replay(s, sim.Config{})
	}
	run := report.Explain(s, cases...)
	for i := range run.Timelines {
		run.Timelines[i].Run.Command = command
	}
	file := filepath.Join(t.ArtifactDir(), "run.html")
	if err := report.WriteFile(file, run.Write); err != nil {
		t.Errorf("the page cannot be written: %v", err)
	}
	t.Errorf("%s\n%s%s\n%s\npage: %s", run.Timelines[0].Run.Title, report.Describe(&res), run.Timelines[0].Text(),
		command, file)
}
