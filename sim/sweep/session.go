package sweep

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"runtime/debug"
	"strings"

	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/internal/scenario"
)

// The values of [sim.Result.Property] for the internal errors that a [Session] detects.
const (
	SimulatorPanic = "simulator-panic" // code outside the client panicked
	SimulatorCrash = "simulator-crash" // code outside the client ended a worker process
	SimulatorHang  = "simulator-hang"  // code outside the client hung
	AdapterError   = "adapter-error"   // the client could not be tested
)

// ErrDriver means that a driver could not be tested, for example because it broke the line protocol.
var ErrDriver = errors.New("the driver cannot be tested")

// Untestable returns an error that wraps [ErrDriver] if r is the [AdapterError] of a driver, and otherwise nil.
func Untestable(r *sim.Result) error {
	if r.Property != AdapterError || r.Driver() == "" {
		return nil
	}
	return fmt.Errorf("%w: seed %d: %s", ErrDriver, r.Seed, strings.Join(r.Evidence, "\n"))
}

// A Session wraps a [sim.Runner] and turns panics and crashes into results, so that their seeds are not lost. It also
// replays, shrinks and analyzes failures. A Session is not safe for concurrent use.
type Session struct {
	// Progress, if not nil, is called periodically by Shrink, which counts steps, and by FindCause, which counts runs.
	// The total is an upper bound.
	Progress func(done, total uint64)

	adapter   *adapter.Adapter
	runner    *sim.Runner
	process   *process // nil unless the client is isolated
	heartbeat func()   // see sim.Runner

	examined map[string]examination // by signature; see CheckDeterminism
}

// NewSession returns a Session for the clients of a. If a is nil, it runs this module's client core.
func NewSession(a *adapter.Adapter) *Session {
	return &Session{adapter: cmp.Or(a, core.Default), runner: sim.NewRunner(a), process: newProcess(a)}
}

// Close is like [sim.Runner.Close], and also ends the worker process.
func (s *Session) Close() error {
	s.process.stop()
	return s.runner.Close()
}

// Build returns a fingerprint of the simulator and the session's client. A seed is valid only for one fingerprint.
// Computing it runs only the core, so it is cheap for any client.
func (s *Session) Build() sim.Hash { return fingerprint() ^ sim.Hash(s.adapter.Build) }

// cost returns how many times slower the session's client is than the core.
func (s *Session) cost() int { return max(1, s.adapter.Cost) }

func (s *Session) progress(done, total int64) {
	if s.Progress != nil {
		s.Progress(uint64(done), uint64(total))
	}
}

// Run is like [sim.Runner.Run], but the only error is an invalid c.
//
// If the client comes from [Isolate], Run first tries the run in a worker process, which doubles its cost. If that
// crashes or hangs, the callbacks of c see the run up to that point, and the result is [Crashed]. This requires that
// c.Source is nil or supported by choice.TakeSnapshot.
func (s *Session) Run(seed uint64, c sim.Config) (sim.Result, error) {
	if s.process != nil {
		return s.runIsolated(seed, c)
	}
	return s.run(seed, c)
}

// run is Run without the worker process.
func (s *Session) run(seed uint64, c sim.Config) (res sim.Result, err error) {
	defer func() {
		if v := recover(); v != nil {
			_ = s.runner.Close() // The panic is the error to report.
			s.runner = sim.NewRunner(s.adapter)
			res = sim.Result{Seed: seed, Spec: s.runner.Spec(c).ForSeed(seed)}
			site := panicSite()
			setFailure(&res, sim.InternalError, SimulatorPanic, fmt.Sprint(v), "at "+site)
			res.Symptom, _, _ = strings.Cut(path.Base(site), ":") // Unlike the line, the file name survives edits.
		}
	}()

	s.runner.Heartbeat = s.heartbeat
	res, err = s.runner.Run(seed, c)
	if err == nil {
		return res, nil
	}
	res = sim.Result{Seed: seed, Spec: s.runner.Spec(c).ForSeed(seed)}
	if _, ok := scenario.Find(res.Scenario); !ok {
		return res, err
	}
	setFailure(&res, sim.InternalError, AdapterError, err.Error())
	return res, nil
}

// setFailure replaces the verdict of res with a failure that this package has detected.
func setFailure(res *sim.Result, v sim.Verdict, property string, evidence ...string) {
	res.Verdict = v
	res.Property = property
	res.Evidence = evidence
	res.Symptom = ""
	res.Failure = nil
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
