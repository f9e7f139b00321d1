// Package sweep runs many seeds in parallel and aggregates their results.
//
// The unit of work is the [Chunk]: up to 4,096 consecutive seeds of one [sim.Spec] on one build. The result of a sweep
// is the sum of its chunks in any order, so a sweep can be stopped, resumed, sharded across machines and merged.
//
//   - [Run] runs a sweep and groups its failures by ID into findings.
//   - A [Store] checkpoints the chunks in a directory and keeps a replay file for each finding.
//   - [ReadResults] merges such directories.
//   - A [Session] runs, replays and shrinks a single simulation.
//   - [Isolate] moves the client into worker processes, so that all of these survive its crashes and hangs.
//
// Package [ticketing/sim/tool/report] renders the results.
//
// [sim.Decide] determines whether a run fails. The ID of a failure is its property, followed by a symptom that tells
// different failures of the property apart. A [Finding] is all failures with one ID. A known violation is one that
// Spec.Known accepts, and fails no run. .github/CONTRIBUTING.md has the glossary.
//
// A worker is a goroutine of a sweep, which takes a batch of seeds at a time. With [Isolate], each worker hands its
// batches to a worker process.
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

// batchSeeds is the largest number of seeds that a worker takes at a time.
const batchSeeds = 256

const (
	chunkBatches  = 16 // the size of the largest chunk, in batches: a few seconds of work
	chunksPerSize = 8  // how many chunks of a size each shard gets before the size doubles; see chunkSeeds
)

// usualOps is about the mean number of lock operations in a run, if Spec.Ops does not set it.
const usualOps = 128

// crashesMax is the number of runs that may crash or hang before a sweep gives up, because each can take seconds. The
// same limit applies to the fuzzed runs of [Session.Replay].
const crashesMax = 5

// Options configure a sweep. Seeds and Workers are required.
type Options struct {
	sim.Spec                     // what to run; it need not name the client, which is that of Adapter
	Seeds       Range            // seeds to run
	Skip        Ranges           // seeds to leave out, usually because earlier sweeps ran them
	Shard       Shard            // restricts the sweep to the chunks of one shard
	Workers     int              // number of concurrent simulations
	FindingsMax int              // stop at this many findings, not counting the verdict Unknown; 0 means no limit
	Adapter     *adapter.Adapter // the client; nil means the core

	// UntilFailure stops the sweep at the first run that fails, whatever its verdict. With one worker, that is the
	// lowest failing seed, and no later seed runs.
	UntilFailure bool

	// Chunk, if not nil, is called with each completed chunk, and at the end with any partial ones. If it returns an
	// error, the sweep stops and does not call it again. The result still includes every seed that ran. Calls
	// do not overlap.
	Chunk func(*Chunk) error

	// Progress, if not nil, is called after each batch of seeds with the totals so far. It must not modify or keep
	// them. Calls do not overlap.
	Progress func(total *Chunk)
}

// The errors with which [Run] stops before it has run all seeds.
var (
	// ErrCrashesMax means that five runs have crashed or hung their worker process.
	ErrCrashesMax = errors.New("too many runs crash or hang, so the sweep ended early")
	// ErrFindingsMax means that the sweep reached Options.FindingsMax, or a failure with Options.UntilFailure.
	ErrFindingsMax = errors.New("the sweep reached its limit of findings and ended early")
)

// Run runs a sweep until all seeds have run or ctx is done, and returns the sum of its chunks. Neither failing seeds
// nor cancellation are errors.
//
// Run returns an error if the Spec is invalid or a call of o.Chunk fails. It returns [ErrWorker], [ErrDriver],
// [ErrCrashesMax] or [ErrFindingsMax] if it has left seeds out for that reason. The sum is valid even with an error.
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
		// A limit that only the last seeds have reached has not cut the sweep short, so it is no error.
		if seedsLeft := len(s.tasks) > 0 || s.nextTask() != nil; seedsLeft {
			stopped = s.stopReason()
		}
	}

	// Keep what the unfinished tasks have done, as partial chunks.
	for _, t := range s.tasks {
		for i := range t.done {
			s.commit(&t.done[i])
		}
	}
	return &s.total, cmp.Or(s.commitErr, stopped)
}

// seedsPerBatch returns the size of a batch for a client that is slowdown times slower than the core, and for runs of
// ops operations. An interrupted sweep waits for the batches in progress, so a slow client and long runs get smaller
// ones.
func seedsPerBatch(slowdown, ops int) uint64 {
	timesLonger := max(1, ops/usualOps)
	return uint64(max(1, batchSeeds/slowdown/timesLonger))
}

// A scheduler splits a sweep into tasks, hands batches of them to the workers, and joins the results into chunks.
type scheduler struct {
	Options
	batchSeeds uint64

	// commitMu serializes the calls of Options.Chunk. It is separate from mu so that a slow disk blocks only the
	// workers that have a chunk to commit.
	commitMu sync.Mutex

	mu        sync.Mutex
	remaining Range   // seeds that are not yet part of a task
	tasks     []*task // unfinished tasks; only the last can have unassigned seeds
	total     Chunk   // sum of the finished batches
	crashes   int     // runs that have crashed a worker process
	workerErr error   // first error of a worker
	commitErr error   // first error of Options.Chunk; written under both mutexes
}

// A task is a stretch of consecutive seeds within a chunk. It is the whole chunk unless some seeds are skipped.
type task struct {
	size       uint64
	unassigned Range   // seeds that no worker has taken yet
	done       []Chunk // results of the finished batches, sorted, with adjacent ones merged
}

// add records the result of a batch. Batches finish in any order, so it joins the result with those of the seeds just
// before and after it, if they are there. A complete task thus has a single chunk.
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

// work is the loop of a worker. It runs one batch after another until the sweep is over.
func (s *scheduler) work(ctx context.Context) {
	w := newBatchRunner(s.Adapter)
	defer w.close()

	var t *task
	var seeds Range // what is left of the batch; a crash ends a batch early, and the next round runs the rest
	for ctx.Err() == nil {
		if seeds.len() == 0 {
			if t, seeds = s.take(); t == nil {
				return
			}
		}

		b := batch{Spec: s.Spec, Seeds: seeds, UntilFailure: s.UntilFailure, StartsSweep: seeds.From == s.Seeds.From}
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
			if goOn := s.recordCrash(); !goOn {
				return
			}
		}
		if s.UntilFailure && sum.Failed() > 0 {
			return // The batch has ended at the failure, and its other seeds must not run.
		}
	}
}

// recordError records the error of a worker, which stops the sweep.
func (s *scheduler) recordError(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.workerErr = cmp.Or(s.workerErr, err)
}

// recordCrash counts a run that has crashed or hung, and reports whether the sweep goes on.
func (s *scheduler) recordCrash() (goOn bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.crashes++
	return s.stopReason() == nil
}

// take assigns the next batch to a worker, and returns its task and its seeds. The task is nil when the sweep is over.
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

	// Pass over the seeds that are to be skipped, and over the chunks of other shards.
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

// chunkSeeds returns the size of the chunk that lies offset seeds into the sweep. Chunks start with one seed and double
// once every shard has had a few, so that a sweep of any length spreads evenly and has early checkpoints.
//
// Each shard gets 16 chunks of 1 seed, then 8 of 2 seeds, 8 of 4 seeds and so on, up to chunkBatches batches. The size
// doubles at an offset that is a multiple of the new size, so offset%size is the position within a chunk, and
// offset/size counts through the chunks of one size.
func (s *scheduler) chunkSeeds(offset uint64) uint64 {
	seedsPerShard := offset / max(1, s.Shard.Count)
	size := floorPowerOfTwo(max(1, seedsPerShard/chunksPerSize))
	return min(size, chunkBatches*s.batchSeeds)
}

// floorPowerOfTwo returns the largest power of two that is at most n, which must be positive.
func floorPowerOfTwo(n uint64) uint64 { return 1 << (bits.Len64(n) - 1) }

// recordBatch adds the sum of the seeds from first on to their task t, and reports the progress. If that completes t,
// it removes t from the unfinished tasks and returns true. The caller must then commit its chunk.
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
