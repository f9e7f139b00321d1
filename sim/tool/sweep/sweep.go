// Package sweep runs many seeds in parallel and aggregates their results.
//
// A sweep runs consecutive seeds of one [sim.Spec]. Its [Total] always covers a prefix of those seeds, so an unfinished
// sweep can continue from its total, and the totals of shards add up to the total of one sweep.
//
//   - [Run] runs a range of seeds and groups their failures by ID into findings.
//   - A [Plan] runs a whole sweep. It keeps the [Result] in a directory, along with a replay file for each finding.
//
// Package [session] investigates the findings, and package [ticketing/sim/tool/report] renders the results.
//
// [sim.Decide] determines whether a run fails. A failure ID consists of the violated property and a symptom, which
// distinguishes different violations of the same property. A [Finding] groups all failures with the same ID. Violations
// listed in Options.Known are known violations and do not fail a run. See .github/CONTRIBUTING.md for a glossary.
//
// A sweep runs on worker goroutines, each of which takes one batch of seeds at a time. With [session.Isolate], each
// worker forwards its batches to a worker process.
package sweep

import (
	"cmp"
	"context"
	"errors"
	"sync"

	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/spec"
	"ticketing/sim/tool/internal/worker"
	"ticketing/sim/tool/session"
)

// batchSeeds is the maximum number of seeds a worker takes at a time.
const batchSeeds = 256

// batchesAheadMax is how many finished batches, per worker, may wait for an earlier batch before the workers pause.
const batchesAheadMax = 64

// usualOps is roughly the average number of lock operations per run when Spec.Ops is unset.
const usualOps = 128

// Options configure a sweep. Seeds and Workers are required.
type Options struct {
	sim.Spec                     // what to run; the client is filled in from Adapter
	Known       spec.Known       // violations that do not fail a run
	Seeds       Range            // seeds to run
	Done        Sum              // to continue an unfinished sweep, the results of its first Done.Seeds seeds
	Workers     int              // number of concurrent simulations
	FindingsMax int              // stop at this many findings ([Sum.NumFindings]); 0 means no limit
	Adapter     *adapter.Adapter // the client; nil means the core

	// UntilFailure stops the sweep at the lowest seed that fails for any reason.
	UntilFailure bool

	// Progress, if not nil, is called with the running total after each batch, and never concurrently. It must not
	// modify total. If it returns an error, the sweep stops.
	Progress func(total *Total) error
}

// Errors returned by [Run] when it stops early.
var (
	// ErrCrashesMax means that five runs crashed or hung.
	ErrCrashesMax = errors.New("too many runs crashed or hung, so the sweep ended early")
	// ErrFindingsMax means that the sweep reached Options.FindingsMax, or that a run failed with Options.UntilFailure
	// set.
	ErrFindingsMax = errors.New("the sweep reached its finding limit and ended early")
)

// Run runs a sweep until it runs out of seeds or ctx is done, and returns its total. Failing seeds and cancellation are
// not reported as errors.
//
// Run returns an error if the Spec is invalid or o.Progress fails. If it has to stop with seeds remaining, it returns
// [session.ErrWorker], [session.ErrDriver], [ErrCrashesMax], [ErrFindingsMax] or a [LimitError]. The total is valid
// even if the error is non-nil.
func Run(ctx context.Context, o Options) (*Total, error) {
	runner := worker.NewRunner(o.Adapter)
	var err error
	if o.Spec, err = runner.Spec(o.Spec); err != nil {
		return &Total{}, err
	}
	code := Code{Build: session.New(o.Adapter).Build()}
	s := &scheduler{
		Options:    o,
		batchSeeds: seedsPerBatch(max(1, runner.Adapter.Cost), o.Ops),
		unassigned: o.Seeds,
		ahead:      map[uint64]outcome{},
		total:      Total{Code: code, Spec: o.Spec, Known: o.Known, First: o.Seeds.From},
	}
	s.changed.L = &s.mu
	s.total.Add(&o.Done)
	s.stopped = s.limitReached()

	var workers sync.WaitGroup
	for range o.Workers {
		workers.Go(func() { s.work(ctx) })
	}
	workers.Wait()
	s.keepFindingsAhead()
	return &s.total, s.stopped
}

// seedsPerBatch returns the batch size, given the client's slowdown relative to the core and the number of operations
// per run. Slow clients and long runs get smaller batches, because a sweep waits for its current batches when its
// time is up, and must repeat them when it is interrupted.
func seedsPerBatch(slowdown, ops int) uint64 {
	timesLonger := max(1, ops/usualOps)
	return uint64(max(1, batchSeeds/slowdown/timesLonger))
}

// A scheduler hands batches of seeds to workers and adds up their results in the order of the seeds. The total, and the
// seed at which a limit stops the sweep, therefore do not depend on the number of workers.
type scheduler struct {
	Options
	batchSeeds uint64

	mu         sync.Mutex
	changed    sync.Cond          // wakes the workers that wait for capacity in ahead
	unassigned Range              // the seeds after the latest batch
	ahead      map[uint64]outcome // finished batches that wait for an earlier one, by first seed
	total      Total
	stopped    error // the reason to stop early, or nil
}

// An outcome holds the return values of batchRunner.run.
type outcome struct {
	sum Sum
	err error
}

// work is a worker's main loop. It runs batches until the sweep ends.
func (s *scheduler) work(ctx context.Context) {
	w := newBatchRunner(s.Adapter, s.Known)
	defer w.close()

	var seeds Range // seeds left in the current batch; after a crash, the next iteration resumes with these
	for s.assign(ctx, &seeds) {
		b := batch{
			Spec: s.Spec, Known: s.Known, Seeds: seeds,
			UntilFailure: s.UntilFailure, SweepFrom: s.Seeds.From, Unconfirmed: s.Done.Unconfirmed,
		}
		sum, err := w.run(b)
		s.record(seeds.From, outcome{sum, err})
		if err != nil {
			return
		}
		seeds.From += sum.Seeds
	}
}

// assign reports whether the sweep goes on. If so, and a worker has no seeds left, assign gives it the next batch.
func (s *scheduler) assign(ctx context.Context, seeds *Range) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	// If ctx is done, this worker abandons its remaining seeds. Wake the workers that are waiting for those seeds'
	// results, or they would block forever.
	defer s.changed.Broadcast()

	for s.stopped == nil && ctx.Err() == nil {
		switch {
		case seeds.Len() > 0:
			return true
		case len(s.ahead) < batchesAheadMax*s.Workers:
			*seeds = s.nextBatch()
			return seeds.Len() > 0
		}
		s.changed.Wait()
	}
	return false
}

// nextBatch removes the next batch from the unassigned seeds. A limit stops a sweep at the end of a batch, so a
// continued sweep must have the same batches, even if a crash has left it in the middle of one.
func (s *scheduler) nextBatch() (seeds Range) {
	done := s.Seeds.From + s.Done.Seeds
	for {
		// Batches start small and grow, so that even a short sweep keeps all workers busy.
		seeds = s.unassigned.head(min(s.batchSeeds, 1+(s.unassigned.From-s.Seeds.From)/16))
		s.unassigned.From = seeds.To
		if seeds.To > done || seeds.Len() == 0 {
			return Range{From: min(max(seeds.From, done), seeds.To), To: seeds.To}
		}
	}
}

// record stores the outcome of the batch that starts at the given seed. It then adds every batch whose predecessors
// have finished to the total.
func (s *scheduler) record(first uint64, o outcome) {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer s.changed.Broadcast()

	s.ahead[first] = o
	for s.stopped == nil {
		seed := s.total.First + s.total.Seeds
		next, ok := s.ahead[seed]
		if !ok {
			return
		}
		delete(s.ahead, seed)

		s.total.Add(&next.sum)
		s.total.dropCounted()
		s.total.applyKnown()
		if s.Progress != nil {
			s.stopped = s.Progress(&s.total)
		}
		s.stopped = cmp.Or(s.stopped, next.err, s.limitReached())
	}
}

// keepFindingsAhead keeps the failures of the batches whose predecessors will not finish, as unconfirmed. A sweep that
// has found enough needs none of them, and would then depend on the number of workers.
func (s *scheduler) keepFindingsAhead() {
	if len(s.ahead) == 0 || errors.Is(s.stopped, ErrFindingsMax) || errors.Is(s.stopped, ErrCrashesMax) {
		return
	}
	for _, o := range s.ahead {
		s.total.Add(&Sum{Unconfirmed: o.sum.Failures(), UnconfirmedCrash: o.sum.UnconfirmedCrash})
	}
	if s.Progress != nil {
		s.stopped = cmp.Or(s.stopped, s.Progress(&s.total))
	}
}

// limitReached returns an error if a limit keeps the remaining seeds from running.
func (s *scheduler) limitReached() error {
	switch {
	case s.total.Seeds == s.Seeds.Len():
		return nil
	case s.total.Crashes >= worker.CrashesMax:
		return ErrCrashesMax
	case s.FindingsMax > 0 && s.total.NumFindings() >= s.FindingsMax:
		return ErrFindingsMax
	case s.UntilFailure && len(s.total.Findings) > 0:
		return ErrFindingsMax
	}
	return nil
}
