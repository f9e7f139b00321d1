package sweep

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"strings"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/internal/stack"
)

// The values of [sim.Result.Property] for the internal errors that a [Session] detects.
const (
	simulatorPanic = "simulator-panic" // code outside the client panicked
	simulatorCrash = "simulator-crash" // code outside the client ended a worker process
	simulatorHang  = "simulator-hang"  // code outside the client hung
	adapterError   = "adapter-error"   // the client could not be tested
)

// ErrDriver means that a driver could not be tested, for example because it broke the line protocol.
var ErrDriver = errors.New("the driver cannot be tested")

// Untestable returns an error that wraps [ErrDriver] if r says that a driver could not be tested, or nil.
func Untestable(r *sim.Result) error {
	if r.Property != adapterError || r.Driver == "" {
		return nil
	}
	return fmt.Errorf("%w: seed %d: %s", ErrDriver, r.Seed, strings.Join(r.Evidence, "\n"))
}

// A Session wraps a [sim.Runner] and turns panics and crashes into results, so that their seeds are not lost. It also
// replays and shrinks failures. A Session is not safe for concurrent use.
type Session struct {
	// Progress, if not nil, is called periodically by Shrink, with the steps that it has spent and its budget.
	Progress func(done, total uint64)

	adapter *adapter.Adapter
	runner  *sim.Runner
	process *process            // nil unless the runs take place in a worker process
	watch   func(inClient bool) // see sim.Runner
}

// NewSession returns a Session for the clients of a. If a is nil, it runs this module's client core.
func NewSession(a *adapter.Adapter) *Session {
	a = cmp.Or(a, core.Default)
	return &Session{adapter: a, runner: sim.NewRunner(a), process: newProcess(a)}
}

// Close is like [sim.Runner.Close], and also ends the worker process.
func (s *Session) Close() error {
	s.process.stop()
	return s.runner.Close()
}

// cost returns how many times slower the session's client is than the core.
func (s *Session) cost() int { return max(1, s.adapter.Cost) }

// Run is like [sim.Runner.Run], but the only error is an invalid c.
//
// If the client comes from [Isolate], the run takes place in a worker process, and c.Source and the callbacks see it
// with some delay. If it crashes or hangs, they see it up to that point, and the result is [Crashed]. c.Source must
// then be nil or supported by choice.TakeSnapshot.
func (s *Session) Run(seed uint64, c sim.Config) (_ sim.Result, err error) {
	if c.Spec, err = s.runner.Spec(c.Spec); err != nil {
		return sim.Result{}, err
	}
	if s.process != nil {
		return s.runIsolated(seed, c)
	}
	return s.run(seed, c), nil
}

// run is Run in this process. The Spec of c must be canonical.
func (s *Session) run(seed uint64, c sim.Config) (res sim.Result) {
	unfinished := sim.Result{Seed: seed, Spec: scenario.ForSeed(c.Spec, seed)}
	defer func() {
		if v := recover(); v != nil {
			frames := stack.OfPanic()
			_ = s.runner.Close() // The panic is the error to report.
			s.runner = sim.NewRunner(s.adapter)
			res = unfinished
			setFailure(&res, sim.InternalError, simulatorPanic, fmt.Sprint(v))
			res.Evidence = append(res.Evidence, stack.Lines(frames)...)
			res.Symptom = trace.Slug(path.Base(frames[0].File)) // Unlike the line, the file name survives edits.
		}
	}()

	s.runner.Watch = s.watch
	res, err := s.runner.Run(seed, c)
	if err != nil {
		res = unfinished
		setFailure(&res, sim.InternalError, adapterError, err.Error())
	}
	return res
}

// setFailure replaces the verdict of res with a failure that this package has detected.
func setFailure(res *sim.Result, v sim.Verdict, property string, evidence ...string) {
	res.Verdict = v
	res.Property = property
	res.Evidence = evidence
	res.Symptom = ""
	res.Failure = nil
}
