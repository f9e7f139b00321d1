package sweep

import (
	"fmt"

	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/internal/worker"
	"ticketing/sim/property"
)

const (
	determinismEvery = 128                     // a sweep checks the determinism of one passing seed in this many
	onlyInSweep      = "only-within-the-sweep" // the symptom of a failure that its seed does not show by itself
)

// Reproducible reports whether running the seed of r by itself shows its failure. It does not if the failure depends on
// the runs before it, or on chance.
func Reproducible(r *sim.Result) bool { return r.Symptom != onlyInSweep }

// runsTwice reports whether a sweep calls [Session.CheckDeterminism] for a seed that passes. It selects the last of
// every 128 seeds, so that a very short sweep does not pay for warming up a second runner. A driver's first seed runs
// twice too.
func runsTwice(seed uint64) bool { return seed%determinismEvery == determinismEvery-1 }

// CheckDeterminism returns first if its seed gives the same result again. Otherwise it returns a violation of
// client-determinism or an internal error, depending on who deviates; see [sim.Config.Repeat].
//
// Call it on a different Session from the one that produced first. Only a new Session can confirm a failure, because an
// earlier seed in the same process may have caused that.
func (s *Session) CheckDeterminism(first sim.Result) sim.Result {
	var second sim.Result
	if !first.Fails() {
		again := sim.Config{Spec: first.Spec, FailFast: first.FailFast, CloneEvery: first.CloneInterval()}
		second, _ = s.Run(first.Seed, again) // There is no error, because the Spec has run before.
		if first.SameRun(&second) {
			return first
		}
	}
	return s.Reconcile(first, second)
}

// Reconcile decides what a seed shows if its first run has failed, or if its second run has differed from the first. It
// runs the seed with [sim.Config.Repeat], and returns first if that confirms its failure. Otherwise it returns the
// failure that the repetitions show or, if they all pass, one that is not [Reproducible]. second matters only if first
// has passed.
func (s *Session) Reconcile(first, second sim.Result) sim.Result {
	if first.Crashed() && first.Driver == "" || Untestable(&first) != nil {
		return first
	}

	switch repeated, _ := s.Run(first.Seed, sim.Config{Spec: first.Spec, Repeat: true}); {
	case first.Fails() && repeated.ID() == first.ID():
		first.Evidence = repeated.Evidence // It also says so if the repetitions have differed.
		return first
	case repeated.Fails():
		return repeated
	case !Reproducible(&first):
		return first
	case first.Fails():
		second = repeated
	}
	return unrepeatable(first, second)
}

// alone returns what the seed of a violation shows with new clients. A client that is used again may
// fail only because an earlier run has left something behind. Such failures tend to be many and to have the same ID as
// the few that a seed shows by itself, so each run has to be sorted out before the runs are grouped by ID.
func (s *Session) alone(violation sim.Result) sim.Result {
	if s.runner.Adapter.Sandboxed || violation.Crashed() { // A sandboxed client starts every run afresh.
		return violation
	}
	again, _ := s.Run(violation.Seed, sim.Config{Spec: violation.Spec, NewClients: true}) // The Spec has run before.
	if again.Fails() {
		return again
	}
	return unrepeatable(violation, again)
}

// unrepeatable returns the failure for two runs of a seed whose difference no repetition has shown again.
func unrepeatable(first, second sim.Result) sim.Result {
	// Clients that are used again can carry over a fault from any earlier seed. If the simulator did that, it would
	// also show in runs that pass.
	verdict, id := sim.InternalError, property.Nondeterminism
	if first.Verdict == sim.Violation || second.Verdict == sim.Violation || first.Driver != "" {
		verdict, id = sim.Violation, adapter.PropertyDeterminism
	}
	worker.SetFailure(&first, verdict, id,
		"the seed does not show this by itself: state leaks from one run into the next, or chance decides",
		fmt.Sprintf("first run: %s in step %d, hash %v", first.ID(), first.Step, first.Hash),
		fmt.Sprintf("second run: %s in step %d, hash %v", second.ID(), second.Step, second.Hash))
	first.Symptom = onlyInSweep
	return first
}
