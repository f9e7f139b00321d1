package sweep

import (
	"fmt"
	"runtime/debug"
	"slices"
	"strings"

	"ticketing/sim"
	"ticketing/sim/fullclient"
)

// The faults of the tool that a Session finds. Their verdict is sim.Disagreement.
const (
	ToolPanic      = "tool-panic"   // something other than the client panicked
	ToolHang       = "tool-endless" // something other than the client goes on for ever
	Nondeterminism = "not-repeated" // two runs of one seed differ
)

// Session runs worlds on one sim.Runner. A panic and a step that does not end become results, so that their seeds
// are not lost. It is not safe for concurrent use.
type Session struct {
	// Progress is called now and then by Shrink and FindCause, which may end long before all is done. It may be nil.
	Progress func(done, total uint64)

	newRunner func() *sim.Runner
	runner    *sim.Runner
	full      *fullclient.Runner // of worlds of the whole client; nil before the first one
	lost      bool               // a world did not end. It takes time from the others
}

func (s *Session) progress(done, total int64) {
	if s.Progress != nil {
		s.Progress(uint64(done), uint64(total))
	}
}

func NewSession(newRunner func() *sim.Runner) *Session {
	return &Session{newRunner: newRunner, runner: newRunner()}
}

func (s *Session) Run(seed uint64, c sim.Config) (sim.Result, error) {
	var res sim.Result
	var err error
	world := &watched{}
	c = world.config(c)
	stack, ended := watch(&world.progress, func() { res, err = s.run(seed, c) })
	if !ended {
		s.runner, s.lost = s.newRunner(), true
		return world.result(seed, scenarioOf(seed, c), stack), nil
	}
	return res, err
}

// run runs a world whose steps end.
func (s *Session) run(seed uint64, c sim.Config) (res sim.Result, err error) {
	defer func() {
		if what := recover(); what != nil {
			s.runner = s.newRunner()
			res = sim.Result{Seed: seed, Scenario: scenarioOf(seed, c), Verdict: sim.InternalError,
				Property: ToolPanic, Evidence: []string{fmt.Sprint(what), panicPlace(debug.Stack())}}
		}
	}()
	if c.Scenario == sim.FullClient {
		if s.full == nil {
			s.full = fullclient.NewRunner()
		}
		res, _ = s.full.Run(seed)
		return res, nil
	}
	return s.runner.Run(seed, c)
}

// scenarioOf is the scenario of a world that has no result of its own.
func scenarioOf(seed uint64, c sim.Config) string {
	if c.Scenario == "" || c.Scenario == sim.Mix {
		return sim.Mixed(seed)
	}
	return c.Scenario
}

// panicPlace is the innermost line of this module on the stack of a panic.
func panicPlace(stack []byte) string {
	_, below, _ := strings.Cut(string(stack), "panic(")
	_, function, _ := strings.Cut(below, "\nticketing/")
	_, place, _ := strings.Cut(function, "\n\t")
	place, _, _ = strings.Cut(place, " ")
	return "at " + place
}

// clonesPerRun is how often the world of a second run is replaced by a clone of itself.
const clonesPerRun = 8

// RunsTwice reports whether a sweep runs a seed twice. The first seeds are not among them: a second session costs as much
// as they do.
func RunsTwice(seed uint64) bool { return seed%repeatEvery == repeatEvery-1 }

// CheckDeterminism runs a seed a second time and returns the first result if both are equal. Have the second run on a Session
// of its own: then it also shows what one world leaves behind for the next.
func (s *Session) CheckDeterminism(first sim.Result) sim.Result {
	if Hangs(&first) {
		return first
	}
	c := sim.Config{Scenario: first.Scenario, CloneEvery: first.Steps/clonesPerRun + 1}
	second, err := s.Run(first.Seed, c)
	equal := err == nil && first.Verdict == second.Verdict && first.Property == second.Property &&
		first.Hash == second.Hash && first.Steps == second.Steps && slices.Equal(first.Evidence, second.Evidence)
	switch {
	case equal:
		return first
	case second.Property == sim.Clone:
		return second
	}
	first.Evidence = []string{
		fmt.Sprintf("the first run ends with %s %s, hash %v", first.Verdict, first.Property, first.Hash),
		fmt.Sprintf("the second run ends with %s %s, hash %v", second.Verdict, second.Property, second.Hash),
	}
	first.Verdict, first.Property = sim.InternalError, Nondeterminism
	return first
}
