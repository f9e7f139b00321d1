package session

import (
	"fmt"
	"slices"

	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/property"
	"ticketing/sim/tool/internal/worker"
)

// symptomNotReproducible marks a failure that occurred during a sweep but does not recur when its seed runs alone.
const symptomNotReproducible = "only-within-the-sweep"

// Reproducible reports whether running r's seed in isolation reproduces its failure. It is false for failures that
// depend on earlier runs or on chance.
func Reproducible(r *sim.Result) bool { return r.Symptom != symptomNotReproducible }

// CheckDeterminism verifies a passing result by rerunning its seed, and calls [Session.Reconcile] if the runs differ.
// Reconciling takes many runs and may be abandoned, so the difference is first passed to the failed function.
//
// The second run periodically switches to a copy of the cluster, to test copying too. To expose state that the
// simulator keeps between runs, use a different Session from the one that performed the first run.
func (s *Session) CheckDeterminism(first sim.Result, failed func(*sim.Result)) (sim.Result, error) {
	second, err := s.Run(first.Seed, sim.Config{Spec: first.Spec, CloneEvery: first.CloneInterval()})
	if err != nil || first.SameRun(&second) {
		return first, err
	}
	difference := first
	worker.SetFailure(&difference, sim.Violation, adapter.PropertyDeterminism,
		"two runs of this seed differ", describe("first", &first), describe("second", &second))
	failed(&difference)
	return s.Reconcile(first, second)
}

// Reconcile determines the final result for a seed whose first run failed or whose two runs differed. If the first run
// failed, the second result is ignored. A mismatch is usually reported as a "client-determinism" violation, or as an
// internal error if the simulator is at fault.
//
// Reconcile reruns the seed with determinism checking enabled (see [sim.Config.Repeat]) and returns:
//
//   - the first result, if the rerun fails in the same way;
//   - the rerun's result, if the rerun fails in another way;
//   - a failure marked as not [Reproducible], if the rerun passes.
//
// In two cases, it returns the first result without a rerun: when a driver could not be tested, and when a client other
// than a driver crashed or hung.
func (s *Session) Reconcile(first, second sim.Result) (sim.Result, error) {
	if Untestable(&first) != nil {
		return first, nil
	}
	// Rerunning a crash or hang can take seconds and is usually unnecessary. If a worker process crashed, the runner
	// has already reproduced the crash in a new process. A WebAssembly client starts every run from a clean state, so
	// it would just crash again. Only drivers need a rerun, because they can depend on input that the simulator does
	// not control.
	if first.Crashed() && first.Driver == "" {
		return first, nil
	}

	repeated, err := s.Run(first.Seed, sim.Config{Spec: first.Spec, Repeat: true})
	switch {
	case err != nil:
		return first, err
	case first.Fails() && repeated.ID() == first.ID():
		// The failure is confirmed. Use the rerun's evidence, which also notes any differences between repetitions.
		first.Evidence = repeated.Evidence
		if slices.Contains(repeated.Violations, adapter.PropertyDeterminism) {
			first.Violations = append(slices.Clip(first.Violations), adapter.PropertyDeterminism)
		}
		return first, nil
	case repeated.Fails():
		// The rerun found either the seed's real failure or the cause of the mismatch.
		return repeated, nil
	case first.Fails():
		return Unrepeatable(first, repeated), nil
	}
	return Unrepeatable(first, second), nil
}

// Unrepeatable returns the failure to report when two runs of a seed differ for an unknown reason. The failure is
// marked as not [Reproducible]. We blame the client if it is a driver or if either run ended in a violation. Otherwise
// we blame the simulator.
func Unrepeatable(first, second sim.Result) sim.Result {
	if !Reproducible(&first) { // Keep its evidence, which describes the original failure.
		return first
	}

	// An intermittent violation usually means that the client kept state in a package variable. If the simulator
	// were leaking state, passing runs would differ too.
	violated := first.Verdict == sim.Violation || second.Verdict == sim.Violation
	// A driver can read input that the simulator does not control, such as a file.
	isDriver := first.Driver != ""

	verdict, id := sim.InternalError, property.Nondeterminism
	if violated || isDriver {
		verdict, id = sim.Violation, adapter.PropertyDeterminism
	}
	worker.SetFailure(&first, verdict, id,
		"this failure does not recur when the seed runs alone: it depends on earlier runs or on chance",
		describe("first", &first), describe("second", &second))
	first.Symptom = symptomNotReproducible
	return first
}

// describe returns a line of evidence about one of two runs that differ.
func describe(ordinal string, r *sim.Result) string {
	line := fmt.Sprintf("%s run: %s in step %d", ordinal, r.ID(), r.Step)
	if r.Hash == 0 { // The run did not reach its end.
		return line
	}
	return fmt.Sprint(line, ", hash ", r.Hash)
}
