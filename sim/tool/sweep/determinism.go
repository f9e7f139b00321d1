package sweep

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

// CheckDeterminism reruns the seed that produced first and returns first if the results match. If they differ, or if
// first is a failure, it returns the result of [Session.Reconcile]. A mismatch is usually reported as a
// client-determinism violation, or as an internal error if the simulator is at fault.
//
// s should not be the Session that produced first. Confirming a failure requires a new Session, because an earlier seed
// in the same process may have caused the failure.
func (s *Session) CheckDeterminism(first sim.Result) sim.Result {
	var second sim.Result
	if !first.Fails() {
		// Periodically switch the second run to a clone of the cluster, to test cloning as well.
		again := sim.Config{Spec: first.Spec, FailFast: first.FailFast, CloneEvery: first.CloneInterval()}
		second, _ = s.Run(first.Seed, again) // Cannot fail: the Spec was already validated.
		if first.SameRun(&second) {
			return first
		}
	}
	return s.Reconcile(first, second)
}

// Reconcile determines the final result for a seed whose first run failed or whose two runs differed. It ignores second
// if first is a failure.
//
// Reconcile reruns the seed with [sim.Config.Repeat], which repeats the run under variations that should not affect it,
// and returns:
//
//   - first, if the rerun confirms its failure;
//   - the rerun's result, if it has any other failure;
//   - a failure that is not [Reproducible], if the rerun passes.
//
// It skips the rerun and returns first if the client is an untestable driver, or if a client other than a driver
// crashed or hung.
func (s *Session) Reconcile(first, second sim.Result) sim.Result {
	if Untestable(&first) != nil {
		return first
	}
	// Rerunning a crash or hang can take seconds and is usually unnecessary: a worker process crash was already
	// reproduced in a new process, and WebAssembly clients start every run from a clean state. Only drivers need
	// confirmation, because they can depend on unsimulated input.
	if first.Crashed() && first.Driver == "" {
		return first
	}

	repeated, _ := s.Run(first.Seed, sim.Config{Spec: first.Spec, Repeat: true}) // The Spec is valid.
	switch {
	case first.Fails() && repeated.ID() == first.ID():
		// The failure is confirmed. Use the rerun's evidence, which also notes any differences between repetitions.
		first.Evidence = repeated.Evidence
		if slices.Contains(repeated.Violations, adapter.PropertyDeterminism) {
			first.Violations = append(slices.Clip(first.Violations), adapter.PropertyDeterminism)
		}
		return first
	case repeated.Fails():
		// The rerun found either the seed's real failure or the cause of the mismatch.
		return repeated
	case !Reproducible(&first):
		// The result is already marked as not reproducible. Keep its evidence, which describes the original failure.
		return first
	case first.Fails():
		return unrepeatable(first, repeated)
	}
	return unrepeatable(first, second)
}

// rerunWithNewClients reruns a violation's seed with new clients and returns the resulting failure. If the rerun
// passes, it returns a failure that is not [Reproducible].
//
// Sweeps reuse clients, so a run can fail solely because of state left over from an earlier run. These failures tend to
// share an ID with the reproducible ones and far outnumber them, so each run must be classified before runs are grouped
// by ID.
func (s *Session) rerunWithNewClients(violation sim.Result) sim.Result {
	if s.runner.Adapter.Sandboxed { // Sandboxed clients start every run from a clean state.
		return violation
	}
	if violation.Crashed() { // The crash was already reproduced in a new worker process.
		return violation
	}
	again, _ := s.Run(violation.Seed, sim.Config{Spec: violation.Spec, NewClients: true}) // The Spec is valid.
	if again.Fails() {
		return again
	}
	return unrepeatable(violation, again)
}

// unrepeatable returns the failure to report when two runs of a seed differ and rerunning the seed does not reveal why.
// The failure is not [Reproducible]. It is attributed to the client if either run is a violation or the client is a
// driver, and to the simulator otherwise.
func unrepeatable(first, second sim.Result) sim.Result {
	// An intermittent violation suggests that a reused client carried state over from an earlier seed. If the simulator
	// were leaking state, passing runs would differ too.
	violated := first.Verdict == sim.Violation || second.Verdict == sim.Violation
	// A driver can read unsimulated input, such as a file.
	isDriver := first.Driver != ""

	verdict, id := sim.InternalError, property.Nondeterminism
	if violated || isDriver {
		verdict, id = sim.Violation, adapter.PropertyDeterminism
	}
	worker.SetFailure(&first, verdict, id,
		"this failure does not recur when the seed runs alone: it depends on earlier runs or on chance",
		fmt.Sprintf("first run: %s in step %d, hash %v", first.ID(), first.Step, first.Hash),
		fmt.Sprintf("second run: %s in step %d, hash %v", second.ID(), second.Step, second.Hash))
	first.Symptom = symptomNotReproducible
	return first
}
