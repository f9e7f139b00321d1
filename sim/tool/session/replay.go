package session

import (
	"fmt"
	"strings"

	"ticketing/sim"
	"ticketing/sim/tool/internal/worker"
	"ticketing/sim/tool/replay"
)

// ReplayState is the outcome of running a replay file as a regression test on this build.
//
// If the client or simulator has changed, the run may request different draws and diverge from the recording. The run
// then continues with the recorded draws that match best (see [choice.Replay]).
//
// A passing replay does not prove that the bug is fixed, because an unrelated change may have masked it. It is
// therefore followed by a bounded, deterministic series of variations, called fuzzed runs. The file fails if a fuzzed
// run fails with the recorded ID. Other failures are listed in [Account.Others].
//
// A file that records a passing run is fuzzed only when the replay diverges. It then fails if a fuzzed run violates any
// property.
type ReplayState string

// The outcomes of a replay.
const (
	// StillFails means that the recorded failure recurs, in the recorded run or in a fuzzed run.
	StillFails ReplayState = "still fails"
	// FailsDifferently means that the run fails with a different ID, or that a run recorded as passing now fails.
	FailsDifferently ReplayState = "fails differently"
	// Passes means that a run recorded as passing still passes, as do any fuzzed runs.
	Passes ReplayState = "passes"
	// NotReproduced means that neither the recorded run nor a fuzzed run fails with the recorded ID. Either the bug is
	// fixed or the runs did not trigger it. [Account.Others] lists any other failures found by fuzzing.
	NotReproduced ReplayState = "no longer reproduces"
	// Accepted means that [Session.Known] accepts the recorded failure, whether or not it recurs. [Account.Others]
	// lists the runs that fail in another way.
	Accepted ReplayState = "accepted as known"
	// Unreadable means that the file cannot be loaded, or that its client is not the session's or cannot be tested.
	Unreadable ReplayState = "unreadable"
)

// Fails reports whether the replay file itself fails. Use [Account.Fails] to include unrelated failures found during
// the replay.
func (s ReplayState) Fails() bool { return s == StillFails || s == FailsDifferently }

// replay runs f as a regression test. After an error, the Account holds the failures that were found until then.
func (x *investigation) replay(f *replay.File) error {
	_, err := x.session.runner.Spec(f.Spec)
	if own, _ := x.session.runner.Spec(sim.Spec{}); own.OnlyClient() != f.OnlyClient() { // The zero Spec is valid.
		err = fmt.Errorf("recorded with the client %.200q", f.ClientName())
	}
	if err != nil {
		x.State, x.Why = Unreadable, err.Error()
		x.Recording = replay.Recording{Result: sim.Result{Seed: f.Seed, Spec: f.Spec}, File: f}
		return nil
	}

	s := worker.Simulation{File: f, Config: sim.Config{Repeat: x.want.Repeat}, Draws: worker.Always}
	if f.Seeded && !x.want.Record { // A failure's draws must come from this very run, because a second one might pass.
		s.Draws = worker.IfItFails
	}
	own, err := x.simulate(s)
	if err != nil {
		return err
	}
	own.File.Comment = f.Comment
	x.report(own)
	x.setState(&own.Result)

	switch {
	case x.State == FailsDifferently && x.session.Known.Accepts(f.ID()):
		x.State = Accepted
		// A run that continues past the accepted failure and then reaches a simulator limit is not another bug.
		if own.Result.Verdict != sim.Unknown {
			x.Others = []replay.Recording{own.Recording}
		}
	case x.State == Passes && (f.Fails() || own.Diverged != nil):
		return x.fuzz(f)
	}
	return nil
}

// fuzz tries f's fuzzed runs, given that its own run passed.
func (x *investigation) fuzz(f *replay.File) error {
	own := x.Recording
	z, err := x.newFuzzer(f, &own)
	if err == nil {
		err = z.run()
	}

	x.Fuzzed, x.Others = true, z.others
	if z.failure != nil {
		x.report(worker.Outcome{Recording: *z.failure})
		if x.setState(&x.Result); x.State == StillFails {
			x.File.Comment = f.Comment
		}
		x.Why = fmt.Sprintf("the recorded run passes, but fuzzed run %d does not", z.failedRun)
		return err
	}
	if len(x.Others) > 0 {
		x.report(worker.Outcome{Recording: x.Others[0]})
	}
	if x.session.Known.Accepts(f.ID()) {
		x.State = Accepted
		return err
	}

	if f.Fails() {
		x.State = NotReproduced
	}
	x.Why = z.note()
	if f.Seeded {
		x.Why = "the file holds only a seed, which may produce a different run on this build; " + x.Why
	}
	if lost := f.LostDraws(own.File); len(lost) > 0 {
		x.Why += "; the simulator no longer draws " + strings.Join(lost, ", ")
	}
	return err
}
