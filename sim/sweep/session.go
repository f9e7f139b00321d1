package sweep

import (
	"fmt"
	"path"
	"runtime/debug"
	"slices"
	"strings"

	"ticketing/sim"
)

// The values of [sim.Result.Property] for the internal errors that a [Session] detects.
const (
	SimulatorPanic = "simulator-panic" // code outside the client panicked
	SimulatorHang  = "simulator-hang"  // code outside the client hung
	Nondeterminism = "nondeterminism"  // two runs of one seed differed
)

// A Session wraps a [sim.Runner] and turns panics and hangs into results, so that their seeds are not lost. It also
// replays, shrinks and analyzes failures. A Session is not safe for concurrent use.
type Session struct {
	// Progress, if not nil, is called periodically by Shrink, which counts steps, and by FindCause, which counts runs.
	// The total is an upper bound.
	Progress func(done, total uint64)

	newRunner func() *sim.Runner
	runner    *sim.Runner
	hung      bool // a run has hung, and its goroutine is still using the CPU
}

// NewSession returns a Session. It calls newRunner once now, and again whenever a panic or a hang has made the runner
// unusable.
func NewSession(newRunner func() *sim.Runner) *Session {
	return &Session{newRunner: newRunner, runner: newRunner()}
}

func (s *Session) progress(done, total int64) {
	if s.Progress != nil {
		s.Progress(uint64(done), uint64(total))
	}
}

// Run is like [sim.Runner.Run], but reports a step that exceeds
// [StepCPU] or [StepMemory] as a hang; the goroutine of that step is leaked.
func (s *Session) Run(seed uint64, c sim.Config) (sim.Result, error) {
	var (
		res sim.Result
		err error
		m   monitor
	)
	c = m.instrument(c)
	stack, ok := watch(&m.progress, func() { res, err = s.run(seed, c) })
	if !ok {
		s.runner = s.newRunner()
		s.hung = true
		return m.hangResult(seed, c, stack), nil
	}
	return res, err
}

// run is Run without the watchdog.
func (s *Session) run(seed uint64, c sim.Config) (res sim.Result, err error) {
	defer func() {
		if v := recover(); v != nil {
			s.runner = s.newRunner()
			res = sim.Result{Seed: seed, Scenario: scenarioOf(seed, c)}
			site := panicSite()
			setFailure(&res, sim.InternalError, SimulatorPanic, fmt.Sprint(v), "at "+site)
			res.Symptom, _, _ = strings.Cut(path.Base(site), ":") // Unlike the line, the file name survives edits.
		}
	}()

	return s.runner.Run(seed, c)
}

// setFailure replaces the verdict of res with a failure that this package has detected.
func setFailure(res *sim.Result, v sim.Verdict, property string, evidence ...string) {
	res.Verdict = v
	res.Property = property
	res.Evidence = evidence
	res.Rule = ""
	res.Symptom = ""
	res.Failure = nil
}

// scenarioOf returns the scenario that a seed runs, resolving the mix.
func scenarioOf(seed uint64, c sim.Config) string {
	if c.Scenario == "" || c.Scenario == sim.Mix {
		return sim.Mixed(seed)
	}
	return c.Scenario
}

// panicSite returns the file and line of this module's innermost frame in the panic that is being recovered.
func panicSite() string {
	// The runner recovers and panics again, so the original panic is the last one in the stack trace.
	parts := strings.Split(string(debug.Stack()), "\npanic(")
	_, frames, _ := strings.Cut(parts[len(parts)-1], "\nticketing/")
	_, site, _ := strings.Cut(frames, "\n\t")
	site, _, _ = strings.Cut(site, "\n")
	site, _, _ = strings.Cut(site, " +0x")
	return site
}

const (
	determinismEvery = 128 // a sweep checks the determinism of one seed in this many
	clonesPerRun     = 8   // how often a determinism check replaces the cluster with a clone
)

// RunsTwice reports whether a sweep calls [Session.CheckDeterminism] for a seed. It selects the last of every 128
// seeds, so that a very short sweep does not pay for warming up a second runner.
func RunsTwice(seed uint64) bool { return seed%determinismEvery == determinismEvery-1 }

// CheckDeterminism runs the seed of first again, cloning the cluster along the way. It returns first if the two runs
// agree, and an internal error otherwise. To also detect state that leaks from one run into the next, call it on a
// different Session from the one that produced first.
func (s *Session) CheckDeterminism(first sim.Result) sim.Result {
	if Hangs(&first) {
		return first
	}

	second, err := s.Run(first.Seed, sim.Config{Scenario: first.Scenario, CloneEvery: first.Steps/clonesPerRun + 1})
	if err == nil && first.Signature() == second.Signature() && first.Hash == second.Hash &&
		first.Steps == second.Steps && slices.Equal(first.Evidence, second.Evidence) {
		return first
	}
	if second.Property == sim.Clone {
		return second
	}

	setFailure(&first, sim.InternalError, Nondeterminism,
		fmt.Sprintf("first run: %s %s, hash %v", first.Verdict, first.Property, first.Hash),
		fmt.Sprintf("second run: %s %s, hash %v", second.Verdict, second.Property, second.Hash))
	return first
}
