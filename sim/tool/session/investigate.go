package session

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"ticketing/model"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/tool/exit"
	"ticketing/sim/tool/internal/worker"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/report/timeline"
)

// A Request names a run, and says what [Session.Investigate] should find out about it.
type Request struct {
	// File, if not nil, is run as a regression test; see [ReplayState].
	File *replay.File
	// Seen, if not nil, is a run whose result the caller already has, such as a sweep's finding; see [Seen].
	Seen *replay.Recording
	// Otherwise the run is that of Seed and Spec.
	Seed uint64
	Spec sim.Spec

	// Repeat sets [sim.Config.Repeat] for the first run of a file or seed.
	Repeat bool
	// Confirm checks that the result recurs. A file or seed runs twice, unless it is a seed whose long run passes. A
	// failure that was Seen, and a seed whose two runs differ, are then repeated many times in a new process.
	Confirm bool
	// Record completes the Account's File, so that it can be saved.
	Record bool
	// Shrink, if not 0, asks for a simpler run that fails in the same way. It multiplies the shrinker's budget. The
	// budget is measured in steps, so a given value produces the same run on every machine. If the run passes, the
	// investigation ends there.
	Shrink int
	// Progress, if not nil, is called periodically during shrinking, with the steps used and the budget.
	Progress func(done, total uint64)

	Explain bool // collect the events, unless the run passes; Record and Shrink imply it
	Events  bool // collect them even if it passes
	Page    bool // like Events, and add the figures for an HTML page
	History bool // like Events, and return the history
	Stacks  bool // like Events, and add a guest's goroutine stacks

	// Print, if not nil, receives what the reported run prints in a worker process. Under a debugger, that run moves
	// into this process instead. The investigation's other runs stay silent, and stop at no breakpoint.
	Print func(trace.LogLine)
	// PrintsInTimeline puts those lines among the events instead.
	PrintsInTimeline bool
	// Event, if not nil, receives every event of the reported run, however long it is.
	Event func(*trace.Event)
}

// Seen returns the [Request.Seen] for the result of a seed.
func Seen(res *sim.Result) *replay.Recording {
	return &replay.Recording{Result: *res, File: replay.OfSeed(res)}
}

// An Account is the result of [Session.Investigate].
type Account struct {
	// State is the outcome of a file. For any other run, it is StillFails or Passes.
	State  ReplayState `json:"state"`
	Fuzzed bool        `json:"-"`             // the file's own run passed, and fuzzed runs followed
	Why    string      `json:"why,omitempty"` // explains State when it is not evident from Result

	// Recording is the reported run: the one that failed, or else the first of Others, or else the one that passed. Its
	// File is nil only if no run has a result.
	replay.Recording
	// Others lists the failures of other runs, such as fuzzed ones, one for each failure ID.
	Others []replay.Recording `json:"others,omitempty"`

	// Timeline describes the reported run. It is bare if its events were not wanted, or could not be collected.
	Timeline *timeline.Timeline `json:"-"`
	History  *model.History     `json:"-"` // nil if the timeline is bare

	Original    *sim.Result `json:"-"` // the run before shrinking; nil if it was not shrunk
	NotShrunk   error       `json:"-"` // why the run could not be shrunk as requested
	NotRecorded string      `json:"-"` // why File holds only a seed in spite of Request.Record
}

// Fails reports whether any simulation of the investigation failed.
func (a *Account) Fails() bool { return a.State.Fails() || len(a.Others) > 0 }

// Err returns the failures as an error with an exit status, or nil if there are none.
func (a *Account) Err() error {
	err := Untestable(&a.Result)
	if err == nil && a.State.Fails() {
		err = exit.WithVerdict(a.Result.Verdict, timeline.VerdictText(&a.Result))
	}
	for _, other := range a.Others {
		err = errors.Join(err, exit.WithVerdict(other.Result.Verdict, "another run fails with "+other.Result.ID()))
	}
	return err
}

// Investigate runs a seed or a file, and then confirms, records, shrinks and explains the result, as far as r asks.
//
// Every simulation that it runs counts: the Account fails at least as severely as any of them did, even if Investigate
// also returns an error, such as a host.Limit. The Account then holds whatever the other steps could supply.
//
// Once ctx is done, shrinking ends with the simplest run so far. After shrinking, the session is [Lingering].
func (s *Session) Investigate(ctx context.Context, r Request) (Account, error) {
	r.Explain = r.Explain || r.Record || r.Shrink > 0
	r.Events = r.Events || r.History || r.Stacks
	x := &investigation{session: s, want: r}
	s.runner.Failed = x.observe
	defer func() { s.runner.Failed = nil }()

	err := x.begin()
	if x.State == Unreadable {
		return x.Account, err
	}
	if x.reportWorst(); err == nil {
		err = x.shrink(ctx)
		if r.Shrink == 0 || x.Result.Verdict != sim.Pass {
			err = cmp.Or(err, x.explain()) // If shrinking has failed, the whole run is still worth showing.
		}
	}
	if x.reportWorst(); x.File != nil {
		x.finish()
	}
	return x.Account, cmp.Or(err, x.unexplained)
}

// An investigation holds the state of one call to [Session.Investigate].
type investigation struct {
	Account
	session *Session
	want    Request

	worst       *sim.Result  // the most severe failure of any simulation so far
	header      trace.Header // of the reported run
	whyNoDraws  string       // says why, if the reported run has no draws; empty until a recording is attempted
	repeatedAs  string       // the ID of a repetition that did not end like the reported run
	shrinkNote  string       // see timeline.Run.ShrinkNote
	unexplained error        // a bug in the code that builds timelines
}

// observe learns of the failures of every simulation, including those whose results never arrive.
func (x *investigation) observe(res *sim.Result) {
	if x.worst == nil || IsWorse(res, x.worst) {
		x.worst = new(*res)
	}
}

// IsWorse reports whether a fails, and b either passes or fails with a less severe verdict.
func IsWorse(a, b *sim.Result) bool {
	return a.Fails() && (!b.Fails() || a.Verdict.Compare(b.Verdict) < 0)
}

// reportWorst makes sure that the Account is as severe as x.worst, whichever step has observed that failure.
func (x *investigation) reportWorst() {
	isAsBad := func(run replay.Recording) bool { return run.File != nil && !IsWorse(x.worst, &run.Result) }
	if x.worst == nil || isAsBad(x.Recording) || slices.ContainsFunc(x.Others, isAsBad) {
		return
	}

	run := Seen(x.worst)
	if x.File == nil { // The first run failed, and was then abandoned.
		x.setState(x.worst)
	} else {
		x.Others, x.Why = append(x.Others, *run), "the requested run does not fail like this, but another one does"
	}
	x.Original, x.shrinkNote, x.whyNoDraws = nil, "", ""
	x.report(worker.Outcome{Recording: *run})
}

const tooLong = "the run is too long to record"

// simulate runs one simulation with the session's known violations, up to its first failure.
func (x *investigation) simulate(s worker.Simulation) (worker.Outcome, error) {
	s.Config.Known, s.Config.FailFast = x.session.Known, true
	out, err := x.session.runner.Simulate(s)
	if out.IsTooLong {
		x.whyNoDraws = tooLong
	} else if err == nil && s.Draws == worker.Always {
		x.whyNoDraws = "the recording ended with " + out.Result.ID()
	}
	if out.Unexplained != "" {
		x.unexplained = exit.With(exit.Internal, "the run cannot be explained: panic: %s", out.Unexplained)
	}
	return out, err
}

// report makes out the reported run.
func (x *investigation) report(out worker.Outcome) {
	x.Recording, x.header, x.Timeline, x.History = out.Recording, out.Header, out.Timeline, out.History
	x.repeatedAs = ""
}

// setState sets the State, given the result of the requested run.
func (x *investigation) setState(res *sim.Result) {
	switch f := x.want.File; {
	case !res.Fails():
		x.State = Passes
	case f == nil || f.Expects(*res):
		x.State = StillFails
	default:
		x.State = FailsDifferently
	}
}

// begin obtains the first result.
func (x *investigation) begin() error {
	switch r := &x.want; {
	case r.File != nil:
		return x.replay(r.File)
	case r.Seen == nil:
		return x.runSeed()
	}

	x.Recording = *x.want.Seen
	x.setState(&x.Result)
	if x.want.Confirm {
		return x.confirm()
	}
	return nil
}

// runSeed runs the requested seed. Any draws that are wanted come from this very run, because a second one might pass.
func (x *investigation) runSeed() error {
	r := &x.want
	s := worker.Simulation{File: replay.OfSeed(&sim.Result{Seed: r.Seed, Spec: r.Spec, Verdict: sim.Pass})}
	s.Config.Repeat = r.Repeat
	s.Timeline, s.Figures = r.Page, r.Page // If the seed passes, its page needs no run of its own.
	if r.Record || r.Shrink > 0 {
		s.Draws = worker.Always
	}
	out, err := x.simulate(s)
	if err = cmp.Or(err, Untestable(&out.Result)); err != nil {
		return err
	}

	if out.Result.Verdict != sim.Pass { // The timeline of a long run is complete only if it expects the failure.
		out.Timeline = nil
	}
	x.report(out)
	x.setState(&out.Result)
	return nil
}

// again repeats the reported run, in order to collect what s asks for, and returns the repetition's result. A client
// may be nondeterministic, so the repetition replaces the reported run only if it has the same ID or is worse.
func (x *investigation) again(s worker.Simulation) (sim.Result, error) {
	s.File = x.File
	if !x.File.Seeded {
		s.Draws = worker.IfItFails
	}
	out, err := x.simulate(s)
	if err != nil {
		return sim.Result{}, err
	}

	switch res := &out.Result; {
	case res.ID() == x.Result.ID():
		if out.File.Seeded && !x.File.Seeded {
			out.File = x.File
		}
		out.File.Comment, out.Timeline = x.File.Comment, cmp.Or(out.Timeline, x.Timeline)
	case !IsWorse(res, &x.Result):
		x.repeatedAs = res.ID()
		return *res, nil
	case x.State.Fails() || !x.Result.Fails():
		x.setState(res)
		x.Why = ""
	default:
		x.Others = append(x.Others, out.Recording)
	}
	x.report(out)
	return out.Result, nil
}
