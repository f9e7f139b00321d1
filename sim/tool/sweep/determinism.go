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

// CheckDeterminism verifies a result by rerunning its seed. If both runs pass and are identical, it returns the result
// unchanged. Otherwise it calls [Session.Reconcile]. A mismatch is usually reported as a "client-determinism"
// violation, or as an internal error if the simulator is at fault.
//
// Call CheckDeterminism on a different Session from the one that performed the first run. To confirm a failure, use a
// newly created Session, because the failure may have been caused by an earlier seed in the same process.
func (s *Session) CheckDeterminism(first sim.Result) sim.Result {
	var second sim.Result
	if !first.Fails() {
		// New clients expose any state that the first run inherited from an earlier seed. We also switch the second run
		// to a clone of the cluster periodically, to test cloning.
		again := sim.Config{
			Spec: first.Spec, FailFast: first.FailFast, NewClients: true, CloneEvery: first.CloneInterval(),
		}
		second, _ = s.Run(first.Seed, again) // Cannot fail: the Spec was already validated.
		if first.SameRun(&second) {
			return first
		}
	}
	return s.Reconcile(first, second)
}

// Reconcile determines the final result for a seed whose first run failed or whose two runs differed. If the first run
// failed, the second result is ignored.
//
// Reconcile reruns the seed with determinism checking enabled (see [sim.Config.Repeat]) and returns:
//
//   - the first result, if the rerun fails in the same way;
//   - the rerun's result, if the rerun fails in another way;
//   - a failure marked as not [Reproducible], if the rerun passes.
//
// In two cases, it returns the first result without a rerun: when a driver could not be tested, and when a client other
// than a driver crashed or hung.
func (s *Session) Reconcile(first, second sim.Result) sim.Result {
	if Untestable(&first) != nil {
		return first
	}
	// Rerunning a crash or hang can take seconds and is usually unnecessary. If a worker process crashed, the runner
	// has already reproduced the crash in a new process. A WebAssembly client starts every run from a clean state, so
	// it would just crash again. Only drivers need a rerun, because they can depend on input that the simulator does
	// not control.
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

// rerunWithNewClients reruns a failing seed with new client instances and returns the result. If the rerun passes, the
// result is a failure marked as not [Reproducible].
//
// Sweeps reuse client instances, so state left over from one run can cause a later run to fail. Such failures often
// share an ID with a much rarer reproducible failure. To keep the reproducible seeds from being drowned out, we rerun
// every violation before adding it to a finding.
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

// unrepeatable returns the failure to report when two runs of a seed differ for an unknown reason. The failure is
// marked as not [Reproducible]. We blame the client if it is a driver or if either run ended in a violation. Otherwise
// we blame the simulator.
func unrepeatable(first, second sim.Result) sim.Result {
	// An intermittent violation usually means that a reused client kept state from an earlier seed. If the simulator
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
		fmt.Sprintf("first run: %s in step %d, hash %v", first.ID(), first.Step, first.Hash),
		fmt.Sprintf("second run: %s in step %d, hash %v", second.ID(), second.Step, second.Hash))
	first.Symptom = symptomNotReproducible
	return first
}
