// Package sweep runs many seeds in parallel and aggregates their results.
//
// The unit of work is the [Chunk]: up to 4,096 consecutive seeds of one [sim.Spec] on one build. A sweep's result is
// the sum of its chunks, added in any order, so sweeps can be stopped, resumed, sharded across machines and merged.
//
//   - [Run] runs a sweep and groups its failures by ID into findings.
//   - A [Store] checkpoints chunks in a directory and keeps a replay file for each finding.
//   - [ReadResults] merges the results from several Store directories.
//   - A [Session] runs, replays and shrinks a single simulation.
//   - [Isolate] moves the client into worker processes, so that sweeps and sessions survive client crashes and hangs.
//
// Package [ticketing/sim/tool/report] renders the results.
//
// [sim.Decide] determines whether a run fails. A failure ID consists of the violated property and a symptom, which
// distinguishes different violations of the same property. A [Finding] groups all failures with the same ID. Violations
// listed in Spec.Known are called known violations and do not fail a run. See .github/CONTRIBUTING.md for a glossary.
//
// A sweep runs on worker goroutines, each of which takes one batch of seeds at a time. With [Isolate], each worker
// forwards its batches to a worker process.
package sweep

import (
	"cmp"
	"context"
	"errors"
	"math/bits"
	"slices"
	"sync"

	"ticketing/sim"
	"ticketing/sim/adapter"
)

// batchSeeds is the maximum number of seeds a worker takes at a time.
const batchSeeds = 256

const (
	chunkBatches  = 16 // maximum chunk size, in batches (a few seconds of work)
	chunksPerSize = 8  // chunks per shard before the chunk size doubles; see chunkSeeds
)

// usualOps is roughly the average number of lock operations per run when Spec.Ops is unset.
const usualOps = 128

// crashesMax is the number of crashes or hangs after which a sweep gives up. The limit is low because each crash or
// hang can take seconds to detect. It also applies to the fuzzed runs in [Session.Replay].
const crashesMax = 5

// Options configure a sweep. Seeds and Workers are required.
type Options struct {
	sim.Spec                     // what to run; the client is filled in from Adapter
	Seeds       Range            // seeds to run
	Skip        Ranges           // seeds to leave out, usually because earlier sweeps ran them
	Shard       Shard            // restricts the sweep to one shard's chunks
	Workers     int              // number of concurrent simulations
	FindingsMax int              // stop at this many findings, excluding Unknown verdicts; 0 means no limit
	Adapter     *adapter.Adapter // the client; nil means the core

	// UntilFailure stops the sweep as soon as a run fails for any reason. With a single worker, seeds run in order, so
	// the sweep stops at the lowest failing seed.
	UntilFailure bool

	// Chunk, if not nil, is called with each completed chunk, and with any partial chunks when the sweep ends. Calls
	// are never concurrent. If a call returns an error, the sweep stops and makes no further calls. The sum returned by
	// Run still includes every seed that ran.
	Chunk func(*Chunk) error

	// Progress, if not nil, is called with the running total after each batch. It must not modify or retain total. It
	// is never called concurrently.
	Progress func(total *Chunk)
}

// Errors returned by [Run] when it stops early.
var (
	// ErrCrashesMax means that five runs crashed or hung.
	ErrCrashesMax = errors.New("too many runs crashed or hung, so the sweep ended early")
	// ErrFindingsMax means that the sweep reached Options.FindingsMax, or that a run failed with Options.UntilFailure
	// set.
	ErrFindingsMax = errors.New("the sweep reached its finding limit and ended early")
)

// Run runs a sweep until it runs out of seeds or ctx is done, and returns the sum of its chunks. Failing seeds and
// cancellation are not reported as errors.
//
// Run returns an error if the Spec is invalid or o.Chunk fails. If it has to stop with seeds remaining, it returns
// [ErrWorker], [ErrDriver], [ErrCrashesMax] or [ErrFindingsMax]. The sum is valid even if the error is non-nil.
func Run(ctx context.Context, o Options) (*Chunk, error) {
	session := NewSession(o.Adapter)
	var err error
	if o.Spec, err = session.runner.Spec(o.Spec); err != nil {
		return &Chunk{}, err
	}
	s := &scheduler{
		Options:    o,
		batchSeeds: seedsPerBatch(session.slowdown(), o.Ops),
		remaining:  o.Seeds,
		total:      Chunk{Build: session.Build(), Spec: o.Spec, First: o.Seeds.From},
	}

	var workers sync.WaitGroup
	for range o.Workers {
		workers.Go(func() { s.work(ctx) })
	}
	workers.Wait()

	var stopped error
	if ctx.Err() == nil {
		// Reaching a limit is an error only if it prevented some seeds from running.
		if seedsLeft := len(s.tasks) > 0 || s.nextTask() != nil; seedsLeft {
			stopped = s.stopReason()
		}
	}

	// Commit the results of unfinished tasks as partial chunks.
	for _, t := range s.tasks {
		for i := range t.done {
			s.commit(&t.done[i])
		}
	}
	return &s.total, cmp.Or(s.commitErr, stopped)
}

// seedsPerBatch returns the batch size, given the client's slowdown relative to the core and the number of operations
// per run. Slow clients and long runs get smaller batches, because an interrupted sweep must wait for its current
// batches to finish.
func seedsPerBatch(slowdown, ops int) uint64 {
	timesLonger := max(1, ops/usualOps)
	return uint64(max(1, batchSeeds/slowdown/timesLonger))
}

// A scheduler splits a sweep into tasks, hands their seeds to workers in batches, and merges the results into chunks.
type scheduler struct {
	Options
	batchSeeds uint64

	// commitMu serializes calls to Options.Chunk. It is separate from mu so that a slow disk blocks only workers with a
	// chunk to commit.
	commitMu sync.Mutex

	mu        sync.Mutex
	remaining Range   // seeds that are not yet part of a task
	tasks     []*task // unfinished tasks; only the last can have unassigned seeds
	total     Chunk   // sum of the finished batches
	crashes   int     // number of runs that crashed or hung
	workerErr error   // first error from any worker
	commitErr error   // first error from Options.Chunk; written with both mutexes held
}

// A task is a range of consecutive seeds within a chunk. It covers the whole chunk unless some seeds are skipped.
type task struct {
	size       uint64
	unassigned Range   // seeds not yet handed to a worker
	done       []Chunk // results of the finished batches, sorted, with adjacent ones merged
}

// add records a batch's result. Batches can finish out of order, so add merges results whose seed ranges are adjacent.
// Once the task is complete, t.done holds a single chunk.
func (t *task) add(c Chunk) {
	t.done = append(t.done, c)
	slices.SortFunc(t.done, func(a, b Chunk) int { return cmp.Compare(a.First, b.First) })
	for i := len(t.done) - 1; i > 0; i-- {
		if prev := &t.done[i-1]; prev.First+prev.Seeds == t.done[i].First {
			prev.Add(&t.done[i].Sum)
			t.done = slices.Delete(t.done, i, i+1)
		}
	}
}

// work is a worker's main loop. It runs batches until the sweep ends.
func (s *scheduler) work(ctx context.Context) {
	w := newBatchRunner(s.Adapter)
	defer w.close()

	var t *task
	var seeds Range // seeds left in the current batch; after a crash, the next iteration resumes with these
	for ctx.Err() == nil {
		if seeds.len() == 0 {
			if t, seeds = s.take(); t == nil {
				return
			}
		}

		b := batch{Spec: s.Spec, Seeds: seeds, UntilFailure: s.UntilFailure, SweepFrom: s.Seeds.From}
		sum, crashed, err := w.run(b)
		if sum.Seeds > 0 {
			if complete := s.recordBatch(t, seeds.From, sum); complete {
				s.commit(&t.done[0])
			}
		}
		seeds.From += sum.Seeds

		if err != nil {
			s.recordError(err)
			return
		}
		if crashed {
			if keepGoing := s.recordCrash(); !keepGoing {
				return
			}
		}
		if s.UntilFailure && sum.Failed() > 0 {
			return // Do not run the seeds that follow the failure.
		}
	}
}

// recordError records a worker's error, which stops the sweep.
func (s *scheduler) recordError(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.workerErr = cmp.Or(s.workerErr, err)
}

// recordCrash counts a crash or hang and reports whether the sweep should continue.
func (s *scheduler) recordCrash() (keepGoing bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.crashes++
	return s.stopReason() == nil
}

// take claims the next batch and returns its task and seeds. It returns a nil task when the sweep is over.
func (s *scheduler) take() (t *task, seeds Range) {
	s.mu.Lock()
	defer s.mu.Unlock()

	t = s.nextTask()
	if t == nil || s.commitErr != nil || s.stopReason() != nil {
		return nil, Range{}
	}

	seeds = t.unassigned.head(s.batchSeeds)
	t.unassigned.From = seeds.To
	return t, seeds
}

// stopReason returns the reason to stop the sweep early, or nil.
func (s *scheduler) stopReason() error {
	switch {
	case s.workerErr != nil:
		return s.workerErr
	case s.crashes >= crashesMax:
		return ErrCrashesMax
	case s.FindingsMax > 0 && s.total.NumFindings() >= s.FindingsMax:
		return ErrFindingsMax
	case s.UntilFailure && len(s.total.Findings) > 0:
		return ErrFindingsMax
	}
	return nil
}

// nextTask returns a task with unassigned seeds, starting a new one if necessary. It returns nil if no seeds are left.
func (s *scheduler) nextTask() *task {
	if n := len(s.tasks); n > 0 && s.tasks[n-1].unassigned.len() > 0 {
		return s.tasks[n-1]
	}

	// Advance past skipped seeds and chunks that belong to other shards.
	for s.remaining.From < s.remaining.To {
		first := s.remaining.From
		offset := first - s.Seeds.From
		size := s.chunkSeeds(offset)
		restOfChunk := s.remaining.head(size - offset%size)
		seeds := s.Skip.gap(restOfChunk)
		s.remaining.From = seeds.To

		if seeds.len() > 0 && s.Shard.has(offset/size) {
			t := &task{size: seeds.len(), unassigned: seeds}
			s.tasks = append(s.tasks, t)
			return t
		}
	}
	return nil
}

// chunkSeeds returns the number of seeds in the chunk at the given offset from the start of the sweep.
//
// Chunks start small, so that even a short sweep is spread evenly across shards and saves its progress early. Each
// shard gets 16 chunks of 1 seed, then 8 chunks of 2 seeds, 8 chunks of 4 seeds, and so on. The maximum size is
// chunkBatches full batches.
//
// Chunks are aligned to their size. Callers can therefore use offset%size as the position within a chunk, and
// offset/size as a sequence number among chunks of that size.
func (s *scheduler) chunkSeeds(offset uint64) uint64 {
	seedsPerShard := offset / max(1, s.Shard.Count)
	size := floorPowerOfTwo(max(1, seedsPerShard/chunksPerSize))
	return min(size, chunkBatches*s.batchSeeds)
}

// floorPowerOfTwo returns the largest power of two that is at most n, which must be positive.
func floorPowerOfTwo(n uint64) uint64 { return 1 << (bits.Len64(n) - 1) }

// recordBatch adds a batch's results to task t and reports progress. The batch is identified by its first seed. If the
// task is now complete, recordBatch removes it from s.tasks and returns true. The caller must then commit the task's
// chunk.
func (s *scheduler) recordBatch(t *task, first uint64, sum Sum) (complete bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.total.Add(&sum)
	if s.Progress != nil {
		s.Progress(&s.total)
	}

	t.add(Chunk{Build: s.total.Build, Spec: s.Spec, First: first, Sum: sum})
	if t.done[0].Seeds < t.size {
		return false
	}
	s.tasks = slices.DeleteFunc(s.tasks, func(other *task) bool { return other == t })
	return true
}

// commit passes c to Options.Chunk, unless an earlier call failed.
func (s *scheduler) commit(c *Chunk) {
	s.commitMu.Lock()
	defer s.commitMu.Unlock()
	err := s.commitErr
	if err == nil && s.Chunk != nil {
		err = s.Chunk(c)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.commitErr = err
}
