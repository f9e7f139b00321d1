package sweep

import (
	"fmt"
	"slices"

	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/property"
	"ticketing/sim/tool/internal/worker"
)

// symptomNotReproducible marks a failure that a sweep has seen, but that its seed does not show by itself.
const symptomNotReproducible = "only-within-the-sweep"

// Reproducible reports whether running the seed of r by itself shows its failure. It does not if the failure depends on
// the runs before it, or on chance.
func Reproducible(r *sim.Result) bool { return r.Symptom != symptomNotReproducible }

// CheckDeterminism runs the seed of first again, and returns first if the result is the same. Otherwise it returns what
// [Session.Reconcile] makes of the difference, which is usually a violation of client-determinism, or an internal error
// if the simulator is what deviates. If first has failed, it goes to Reconcile at once.
//
// Call it on a different Session from the one that produced first. Only a new Session can confirm a failure, because an
// earlier seed in the same process may have caused that.
func (s *Session) CheckDeterminism(first sim.Result) sim.Result {
	var second sim.Result
	if !first.Fails() {
		// The second run continues on a copy of the cluster now and then, so that it also tests the copying.
		again := sim.Config{Spec: first.Spec, FailFast: first.FailFast, CloneEvery: first.CloneInterval()}
		second, _ = s.Run(first.Seed, again) // There is no error, because the Spec has run before.
		if first.SameRun(&second) {
			return first
		}
	}
	return s.Reconcile(first, second)
}

// Reconcile decides what a seed shows if its first run has failed, or if its second run has differed from the first.
// second matters only if first has passed.
//
// It runs the seed with [sim.Config.Repeat], which repeats it in ways that must not change it, and returns first if
// that confirms its failure. Otherwise it returns the failure that the repetitions show or, if they all pass, one that
// is not [Reproducible]. It returns first at once if that is a driver that cannot be tested, or a crash or hang of any
// other client.
func (s *Session) Reconcile(first, second sim.Result) sim.Result {
	if Untestable(&first) != nil {
		return first
	}
	// Repeating a crash or a hang can take seconds, and most need no confirmation. The crash of a worker process has
	// already recurred in a new one, and WebAssembly starts every run afresh. A driver is the exception, because it can
	// depend on something that is not simulated.
	if first.Crashed() && first.Driver == "" {
		return first
	}

	repeated, _ := s.Run(first.Seed, sim.Config{Spec: first.Spec, Repeat: true}) // The Spec has run before.
	switch {
	case first.Fails() && repeated.ID() == first.ID():
		// The failure is confirmed. If the repetitions have also differed from each other, their evidence mentions it.
		first.Evidence = repeated.Evidence
		if slices.Contains(repeated.Violations, adapter.PropertyDeterminism) {
			first.Violations = append(slices.Clip(first.Violations), adapter.PropertyDeterminism)
		}
		return first
	case repeated.Fails():
		// This is the failure that the seed shows by itself, or the cause of the difference.
		return repeated
	case !Reproducible(&first):
		// The result already says that the seed passes by itself, and its evidence names the original failure.
		return first
	case first.Fails():
		return unrepeatable(first, repeated)
	}
	return unrepeatable(first, second)
}

// rerunWithNewClients runs the seed of a violation again with new clients, and returns the failure of that run. If it
// passes, the result is a failure that is not [Reproducible].
//
// A sweep reuses its clients, so one may fail only because an earlier run has left something behind. Such failures
// tend to be many, and to have the same ID as the few that a seed shows by itself. So each run has to be sorted out
// before the runs are grouped by ID.
func (s *Session) rerunWithNewClients(violation sim.Result) sim.Result {
	if s.runner.Adapter.Sandboxed { // It starts every run afresh.
		return violation
	}
	if violation.Crashed() { // The crash has already recurred in a new worker process.
		return violation
	}
	again, _ := s.Run(violation.Seed, sim.Config{Spec: violation.Spec, NewClients: true}) // The Spec has run before.
	if again.Fails() {
		return again
	}
	return unrepeatable(violation, again)
}

// unrepeatable returns the failure for two runs of a seed that differ for no reason that repeating the seed has shown.
// The failure is not [Reproducible]. It blames the client if either run is a violation or the client is a driver, and
// otherwise the simulator.
func unrepeatable(first, second sim.Result) sim.Result {
	// A violation that comes and goes points to a reused client that has carried state over from some earlier seed. If
	// the simulator carried state over, the runs that pass would differ too.
	violated := first.Verdict == sim.Violation || second.Verdict == sim.Violation
	// A driver can read something that is not simulated, such as a file.
	isDriver := first.Driver != ""

	verdict, id := sim.InternalError, property.Nondeterminism
	if violated || isDriver {
		verdict, id = sim.Violation, adapter.PropertyDeterminism
	}
	worker.SetFailure(&first, verdict, id,
		"the seed does not show this by itself: state leaks from one run into the next, or chance decides",
		fmt.Sprintf("first run: %s in step %d, hash %v", first.ID(), first.Step, first.Hash),
		fmt.Sprintf("second run: %s in step %d, hash %v", second.ID(), second.Step, second.Hash))
	first.Symptom = symptomNotReproducible
	return first
}
