package session

import (
	"fmt"

	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/property"
	"ticketing/sim/tool/internal/worker"
)

// This file decides what to report for a run that may not repeat.

const (
	// symptomDiffers marks two runs of a seed that pass but differ, until an investigation has looked for the cause.
	symptomDiffers = "two-runs-differ"
	// symptomNotReproducible marks a failure that does not recur when its seed runs alone.
	symptomNotReproducible = "only-within-the-sweep"
)

// Reproducible reports whether running r's seed in isolation reproduces its failure. It is false for failures that
// depend on earlier runs or on chance.
func Reproducible(r *sim.Result) bool { return r.Symptom != symptomNotReproducible }

// Compare returns the result of a seed that has run twice: the worse of its runs, or a failure if they pass but differ.
// If the runs differ, investigate that result with [Request.Confirm].
func Compare(first, second sim.Result) sim.Result {
	switch {
	case IsWorse(&second, &first) && second.Verdict != sim.Unknown:
		return second
	case first.Fails() || first.SameRun(&second):
		return first
	}
	worker.SetFailure(&first, sim.Violation, adapter.PropertyDeterminism,
		"two runs of this seed differ", describe("first", &first), describe("second", &second))
	first.Symptom = symptomDiffers
	return first
}

// confirm repeats the reported failure with [sim.Config.Repeat]. It reports the repetition instead, which may have
// found the cause of a difference, unless that would lessen the verdict. The failure is then not [Reproducible].
func (x *investigation) confirm() error {
	first := x.Result
	// Repeating a seed's crash or hang can take seconds, and is usually unnecessary. If a worker process crashed, the
	// runner has already reproduced the crash in a new process. A WebAssembly client starts every run from a clean
	// state, so it would just crash again. Only a driver can depend on input that the simulator does not control.
	if Untestable(&first) != nil || first.Crashed() && first.Driver == "" && x.File.Seeded {
		return nil
	}
	// Start a new process, as a user will. A client can keep state in package variables, such as a sync.Once.
	if err := x.session.Close(); err != nil {
		return err
	}

	x.whyNoDraws = ""
	s := x.explaining()
	if s.File, s.Config.Repeat = x.File, true; !x.File.Seeded {
		s.Draws = worker.Always
	}
	out, err := x.simulate(s)
	if err != nil {
		return err
	}

	mildest := first.Verdict
	if first.Symptom == symptomDiffers { // The cause may be in the simulator.
		mildest = sim.InternalError
	}
	if res := &out.Result; !res.Fails() || res.Verdict.Compare(mildest) > 0 {
		out = worker.Outcome{Recording: *Seen(new(Unrepeatable(first, *res))), Header: out.Header}
	} else if res.ID() != first.ID() && first.Symptom != symptomDiffers {
		x.Why = "an earlier run failed with " + first.ID()
	}
	x.report(out)
	return nil
}

// Unrepeatable returns the failure to report if a seed's first run failed, and a later one did not fail like it. The
// failure is not [Reproducible]. We blame the client if it is a driver or if the first run ended in a violation.
// Otherwise we blame the simulator.
func Unrepeatable(first, later sim.Result) sim.Result {
	if !Reproducible(&first) { // Keep its evidence, which describes the original failure.
		return first
	}

	evidence := []string{"this failure does not recur when the seed runs alone: it depends on earlier runs or on chance"}
	if first.Symptom == symptomDiffers {
		evidence = append(evidence, first.Evidence...)
	} else {
		evidence = append(evidence, describe("failing", &first))
		for _, line := range first.Evidence {
			evidence = append(evidence, "    "+line)
		}
		evidence = append(evidence, describe("later", &later))
	}

	// An intermittent violation usually means that the client kept state in a package variable. If the simulator
	// were leaking state, passing runs would differ too.
	violated := first.Verdict == sim.Violation && first.Symptom != symptomDiffers
	// A driver can read input that the simulator does not control, such as a file.
	isDriver := first.Driver != ""

	verdict, id := sim.InternalError, property.Nondeterminism
	if violated || isDriver {
		verdict, id = sim.Violation, adapter.PropertyDeterminism
	}
	worker.SetFailure(&first, verdict, id, evidence...)
	first.Symptom = symptomNotReproducible
	return first
}

// describe returns a line of evidence about one of two runs that differ.
func describe(which string, r *sim.Result) string {
	line := fmt.Sprintf("%s run: %s in step %d", which, r.ID(), r.Step)
	if r.Hash == 0 { // The run did not reach its end.
		return line
	}
	return fmt.Sprint(line, ", hash ", r.Hash)
}
