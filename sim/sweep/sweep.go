// Package sweep runs many seeds in parallel and aggregates their results.
//
// The unit of work is the [Chunk]: up to 4,096 consecutive seeds of one Spec on one build. The result of a sweep is
// the sum of its chunks in any order, so a sweep can be stopped, resumed, sharded across machines and merged.
//
//   - [Run] runs a sweep and groups its failures by ID into findings.
//   - A [Store] checkpoints the chunks in a directory and keeps a replay file for each finding.
//   - [ReadResults] merges such directories.
//   - A [Session] runs, replays and shrinks a single simulation.
//   - [Isolate] moves the client into worker processes, so that all of these survive its crashes and hangs.
//
// Package [ticketing/sim/report] renders the results.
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

// batchSeeds is the number of seeds that a worker takes at a time. An interrupted sweep waits for the batches in
// progress, so a slow client and long runs get smaller ones.
const batchSeeds = 256

const (
	chunkBatches  = 16 // the size of the largest chunk, in batches: a few seconds of work
	chunksPerSize = 8  // the number of chunks of each smaller size that a shard gets
)

// usualOps is about the mean number of operations of a seed.
const usualOps = 128

// crashesMax is the number of crashed runs at which a sweep stops, or the further runs of a file. Each can take
// seconds.
const crashesMax = 5

// Options configure a sweep. Seeds and Workers are required.
type Options struct {
	sim.Spec                     // what to run; it need not name the client, which is that of Adapter
	Seeds       Range            // seeds to run
	Skip        Ranges           // seeds to leave out, usually because earlier sweeps ran them
	Shard       Shard            // restricts the sweep to the chunks of one shard
	Workers     int              // number of concurrent simulations
	FindingsMax int              // stop at this many findings that are not Unknown; 0 means no limit
	Adapter     *adapter.Adapter // the client; nil means the core

	// UntilFailure stops the sweep at the first run that fails, whatever its verdict. With one worker, that is the
	// lowest failing seed, and no later seed runs.
	UntilFailure bool

	// Chunk, if not nil, is called with each completed chunk, and at the end with any partial ones. If it returns an
	// error, the sweep stops, and neither that chunk nor a later one is added to the result. Calls do not overlap.
	Chunk func(*Chunk) error

	// Progress, if not nil, is called after each batch of seeds with the totals so far. Calls do not overlap.
	Progress func(seeds uint64, findings int)
}

// The errors with which [Run] stops before it has run all seeds.
var (
	// ErrCrashesMax means that five runs have crashed or hung their worker process.
	ErrCrashesMax = errors.New("too many runs crash or hang, so the sweep ended early")
	// ErrFindingsMax means that the sweep reached Options.FindingsMax, or a failure with Options.UntilFailure.
	ErrFindingsMax = errors.New("the sweep reached its limit of findings and ended early")
)

// Run runs a sweep until all seeds have run or ctx is done, and returns the sum of its chunks. The sum is valid even
// with an error, which is for an invalid Spec, the first of o.Chunk, [ErrWorker], [ErrDriver], [ErrCrashesMax] or
// [ErrFindingsMax]. Neither failing seeds nor cancellation are errors.
//
// The chunks have their Build only if o.Chunk is set, because computing it takes longer than a short sweep.
func Run(ctx context.Context, o Options) (*Chunk, error) {
	session := NewSession(o.Adapter)
	var err error
	if o.Spec, err = session.runner.Spec(o.Spec); err != nil {
		return &Chunk{}, err
	}
	s := &scheduler{
		Options:    o,
		batchSeeds: uint64(max(1, batchSeeds/session.cost()/max(1, o.Ops/usualOps))),
		remaining:  o.Seeds,
		total:      Chunk{Spec: o.Spec, First: o.Seeds.From},
	}

	if o.Chunk != nil {
		s.total.Build = session.Build()
	}

	var workers sync.WaitGroup
	for range o.Workers {
		workers.Go(func() { s.work(ctx) })
	}
	workers.Wait()

	var early error
	if ctx.Err() == nil && (len(s.tasks) > 0 || s.openTask() != nil) {
		early = s.stopReason()
	}
	for _, t := range s.tasks {
		for i := range t.done {
			s.commit(&t.done[i])
		}
	}
	return &s.total, cmp.Or(s.err, early)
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
	seen      Sum     // seed count and findings of all finished batches
	total     Chunk   // sum of the committed chunks
	crashes   int     // runs that have crashed a worker process
	workerErr error   // first error of a worker
	err       error   // first error of Options.Chunk; written under both mutexes
}

// A task is a stretch of consecutive seeds within a chunk. It is the whole chunk unless some seeds are skipped.
type task struct {
	size       uint64
	unassigned Range   // seeds that no worker has taken yet
	done       []Chunk // results of the finished batches, sorted, with adjacent ones merged
}

// add adds the result of a batch to t.done.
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

// work is the loop of a worker goroutine.
func (s *scheduler) work(ctx context.Context) {
	w := newBatchRunner(s.Adapter)
	defer w.close()
	var t *task
	var seeds Range // a crash leaves the rest of a batch here
	for ctx.Err() == nil {
		if seeds.len() == 0 {
			if t, seeds = s.take(); t == nil {
				return
			}
		}
		b := batch{Spec: s.Spec, Seeds: seeds, UntilFailure: s.UntilFailure, First: seeds.From == s.Seeds.From}
		sum, crashed, err := w.run(b)
		if sum.Seeds > 0 && s.finish(t, seeds, sum) {
			s.commit(&t.done[0])
		}
		seeds.From += sum.Seeds
		if (crashed || err != nil) && !s.tolerate(err) {
			return
		}
		if s.UntilFailure && sum.Failed() > 0 {
			return // The batch has ended at the failure, and its other seeds must not run.
		}
	}
}

// tolerate records the error of a worker or, if err is nil, a crashed run. It reports whether the sweep goes on.
func (s *scheduler) tolerate(err error) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.crashes++
	s.workerErr = cmp.Or(s.workerErr, err)
	return s.stopReason() == nil
}

// take returns the next batch and its task. The task is nil when the sweep is over.
func (s *scheduler) take() (t *task, batch Range) {
	s.mu.Lock()
	defer s.mu.Unlock()

	t = s.openTask()
	if t == nil || s.err != nil || s.stopReason() != nil {
		return nil, Range{}
	}

	batch = t.unassigned.head(s.batchSeeds)
	t.unassigned.From = batch.To
	return t, batch
}

// stopReason returns the reason to stop the sweep early, or nil.
func (s *scheduler) stopReason() error {
	switch {
	case s.workerErr != nil:
		return s.workerErr
	case s.crashes >= crashesMax:
		return ErrCrashesMax
	case s.FindingsMax > 0 && s.seen.numFindings() >= s.FindingsMax:
		return ErrFindingsMax
	case s.UntilFailure && len(s.seen.Findings) > 0:
		return ErrFindingsMax
	}
	return nil
}

// openTask returns a task with unassigned seeds, starting a new one if necessary. It returns nil if no seeds are left.
func (s *scheduler) openTask() *task {
	if n := len(s.tasks); n > 0 && s.tasks[n-1].unassigned.len() > 0 {
		return s.tasks[n-1]
	}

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
func (s *scheduler) chunkSeeds(offset uint64) uint64 {
	share := offset / max(1, s.Shard.Count) / chunksPerSize
	return min(uint64(1)<<bits.Len64(share/2), chunkBatches*s.batchSeeds)
}

// finish records the result of a batch and reports whether its task is now complete.
func (s *scheduler) finish(t *task, batch Range, sum Sum) bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.seen.Seeds += sum.Seeds
	s.seen.addFindings(sum.Findings...)
	if s.Progress != nil {
		s.Progress(s.seen.Seeds, s.seen.numFindings())
	}

	t.add(Chunk{Build: s.total.Build, Spec: s.Spec, First: batch.From, Sum: sum})
	if t.done[0].Seeds < t.size {
		return false
	}
	s.tasks = slices.DeleteFunc(s.tasks, func(other *task) bool { return other == t })
	return true
}

// commit passes c to Options.Chunk and, if that succeeds, adds it to the total.
func (s *scheduler) commit(c *Chunk) {
	s.commitMu.Lock()
	defer s.commitMu.Unlock()
	err := s.err
	if err == nil && s.Chunk != nil {
		err = s.Chunk(c)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = err
	if err == nil {
		s.total.Add(&c.Sum)
	}
}
