package sweep

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/host"
	"ticketing/sim/spec"
	"ticketing/sim/tool/exit"
	"ticketing/sim/tool/session"
)

// A Plan describes a whole sweep, from the replay files of earlier sweeps to the verdict. Only Named, Night and Dir
// are optional.
//
// If Dir is set, the sweep keeps its [Result] current there. Files are replaced atomically, except on Windows.
//
//	DIR/NAME.replay      one file for each finding
//	DIR/sweeps/N.json    one result file for each of the latest hundred sweeps, and for a hundred older failed nights
//
// Replay files act as regression tests, like the corpus of go test -fuzz. They are all that carries over from one night
// to the next. A finding's file gets its draws before the Watcher learns of it, and its sweep may replace it with a
// shorter run. A later sweep changes it only to add the draws, if it has none.
type Plan struct {
	Spec    sim.Spec
	Flags   Flags
	Named   []spec.Checks // parts of Spec.Checks that must each be exercised; see [Total.Shortfalls]
	Night   string        // ID of the nightly run that the sweep belongs to
	Dir     string        // created if necessary, and locked while the sweep runs
	Workers int           // number of concurrent simulations

	// Load supplies the remaining inputs, or rejects the sweep. It is called after the first result file is written, so
	// that a sweep that cannot start does not leave an earlier sweep's verdict as the latest one.
	Load func() (Inputs, error)
	// Watcher follows the sweep's progress.
	Watcher Watcher
}

// Inputs are the parts of a [Plan] that can be slow to obtain, or fail.
type Inputs struct {
	Client *adapter.Adapter // nil means the core
	Commit string           // see [Code]
	Known  spec.Known       // violations that do not fail a run
}

// A Phase is a part of a sweep.
type Phase int

// The phases, in their order.
const (
	Replaying Phase = iota + 1 // the directory's replay files run
	Seeding                    // the seeds run
	Shrinking                  // the findings are shrunk
	Standing                   // instead of the others: the night has failed, or has passed this sweep, so nothing runs
)

// A Watcher follows a sweep. Its methods are never called concurrently, and must not modify the Result.
type Watcher interface {
	// Begin is called at the start of each phase.
	Begin(Phase, *Result)
	// Update is called after each batch of seeds, once its findings are saved.
	Update(*Result)
	// Shrunk is called with the number of findings shrunk so far, and the number to shrink, starting with none done.
	Shrunk(done, total int)
}

// Run runs the sweep, and returns its Result even if it fails. If the directory's latest sweep is unfinished and has
// the same code, night, flags and known list, Run continues that sweep. If such a sweep has a night and has passed,
// Run only returns its Result, except for a driver.
//
// If a sweep in the directory has failed this night ([Result.FailsNight]), and Run does not continue it, Run only
// returns that sweep's Result, along with any error from Load.
//
// Run returns an error from Load or the directory, or a [LimitError]. Failing seeds and cancellation are not errors.
// The sweep is left unfinished, without a Verdict, if it cannot start, reaches a limit of the host, or ctx is done.
//
// Once ctx is done, Run abandons the runs in progress. In contrast, it lets them finish when Flags.For has passed.
// It keeps every failure that it has observed, but one that cannot be recorded within a few seconds gets a file with
// only its seed.
func (p *Plan) Run(ctx context.Context) (r *Result, err error) {
	r = p.newResult()
	var s *store
	if p.Dir != "" {
		if s, err = openStore(r); err != nil {
			return r, err
		}
		defer s.close()
	}

	client, err := p.load(ctx, r, s)
	switch {
	case s != nil && s.failed != nil:
		p.Watcher.Begin(Standing, s.failed)
		return s.failed, err
	case err != nil:
		return r, err
	case r.Verdict != nil:
		p.Watcher.Begin(Standing, r)
		return r, nil
	}

	p.Watcher.Begin(Replaying, r)
	if err := unlessInterrupted(s.replay(ctx)); err != nil {
		return r, err
	}
	p.Watcher.Begin(Seeding, r)
	isLimit := func(err error) bool { return host.Reached(host.Explain(err)) }
	if err = p.runSeeds(ctx, r, s, client); !isLimit(err) {
		// An error that is not a limit finishes the sweep, so that the result file keeps it. An unfinished sweep would
		// be continued by the next command, which would either meet the same error or, if the error was a crash that
		// does not recur, pass and lose the crash.
		r.Stopped = err
		p.Watcher.Begin(Shrinking, r)
		err = s.shrink(ctx, p.Workers, p.Watcher.Shrunk)
	}
	if !isLimit(err) && ctx.Err() == nil {
		r.settle()
		status, reasons := exit.Explain(r.Check())
		r.Verdict = &Verdict{Status: status, Reason: strings.Join(reasons, "\n")}
	}
	return r, cmp.Or(unlessInterrupted(err), s.save())
}

// load completes r with the remaining inputs, begins the store, and returns the client.
func (p *Plan) load(ctx context.Context, r *Result, s *store) (*adapter.Adapter, error) {
	in, err := p.Load()
	if err != nil {
		return nil, err
	}
	client := session.Interruptible(ctx, in.Client)
	runner := session.New(client)
	runner.Known, r.Known = in.Known, in.Known
	r.Code = Code{Build: runner.Build(), Commit: in.Commit, GoVersion: runner.Adapter().GoVersion}
	return client, s.begin(runner)
}

// unlessInterrupted returns err, or nil if err only says that a run was abandoned.
func unlessInterrupted(err error) error {
	if errors.Is(err, host.Interrupted) {
		return nil
	}
	return err
}

// runSeeds runs the seeds that r still lacks, for the time that remains, and keeps r and its file current. Even if the
// time is up, it goes on until no failure is unconfirmed.
func (p *Plan) runSeeds(ctx context.Context, r *Result, s *store, client *adapter.Adapter) error {
	began := time.Now().Add(-r.Elapsed)
	defer func() { r.Elapsed = time.Since(began) }()
	run := func(ctx context.Context, seeds Range) error {
		_, err := Run(ctx, Options{
			Spec: r.Spec, Known: r.Known, Seeds: seeds, Done: r.Sum, FindingsMax: r.Flags.FindingsMax,
			Workers: p.Workers, Adapter: client,
			Progress: func(total *Total) error {
				r.Sum, r.Elapsed = total.Sum, time.Since(began)
				if err := s.checkpoint(); err != nil {
					return err
				}
				p.Watcher.Update(r)
				return nil
			},
		})
		return err
	}

	timed := ctx
	if limit := r.TimeLeft(); limit > 0 {
		var cancel func()
		timed, cancel = context.WithTimeout(ctx, limit)
		defer cancel()
	}
	if err := run(timed, r.Range()); err != nil || len(r.Unconfirmed) == 0 {
		return err
	}
	return run(ctx, r.throughUnconfirmed())
}
