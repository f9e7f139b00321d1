// Package sweep runs many seeds and adds up their results.
//
// The unit is the chunk: 4,096 consecutive seeds of one scenario on one build. The result of a sweep is the sum of its
// chunks, in any order. So a sweep can stop anywhere, go on later, run on many machines, and be merged.
package sweep

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"ticketing/sim"
	"ticketing/sim/fullclient"
)

// How a sweep goes through its seeds.
const (
	batchSeeds  = 128 // seeds that a worker takes at a time, all of one chunk
	fullSeeds   = 8   // the same of the whole client: its worlds take longer, and an interrupted sweep ends the batch
	repeatEvery = 128 // one seed in repeatEvery runs twice

	// The greedy judge judges every history. Porcupine judges one in porcupineEvery, and each in which the greedy judge
	// finds a violation. If it judged all, a sweep would take a fifth longer.
	porcupineEvery = 16
)

// Options say what a sweep runs.
type Options struct {
	Scenario    string
	Seeds       Range
	Skip        Ranges    // seeds that are left out: earlier sweeps ran them
	Shard       Shard     // whose chunks run
	ChunkSeeds  uint64    // seeds of a whole chunk. 0: ChunkSeeds
	Workers     int       // worlds at a time
	FindingsMax int       // kinds of failures after which the sweep ends; undecided worlds are none. 0: no bound
	Known       []Finding // of earlier sweeps; they count for FindingsMax
	NewRunner   func() *sim.Runner
	// Chunk is called with each chunk once it is complete; may be nil. A chunk counts if Chunk returns no error. The
	// first error ends the sweep.
	Chunk    func(*Chunk) error
	Progress func(seeds uint64, kinds int) // is called after each batch with the totals; may be nil
}

// ErrHang is the error of a sweep with a world that does not end. Such a world goes on until the process ends, and
// takes the time of others.
var ErrHang = errors.New("a world does not end, so the sweep ended early")

// ErrFindingsMax is the error of a sweep that found Options.FindingsMax kinds of failures before it had run all seeds.
var ErrFindingsMax = errors.New("the sweep found enough kinds of failures and ended early")

// Run runs a sweep until its seeds are used up, it has found enough, or ctx ends. It returns the sum of the chunks that
// count, and the first error of Chunk, or else ErrEndless or ErrFindingsMax. No two calls of Chunk overlap, and no two
// calls of Progress.
func Run(ctx context.Context, o Options) (*Chunk, error) {
	o.ChunkSeeds = cmp.Or(o.ChunkSeeds, ChunkSeeds)
	s := &sweep{Options: o, next: o.Seeds.From}
	s.total = Chunk{Build: Build(o.Scenario), Scenario: o.Scenario, First: o.Seeds.From}
	for _, f := range o.Known {
		s.ran.addFinding(f)
	}
	var workers sync.WaitGroup
	for range s.Workers {
		workers.Go(func() { s.work(ctx) })
	}
	workers.Wait()
	var early error
	if ctx.Err() == nil && s.hasSeeds() {
		early = s.foundEnough()
	}
	for _, p := range s.open {
		for i := range p.done {
			s.count(&p.done[i])
		}
	}
	return &s.total, cmp.Or(s.err, early)
}

// Build identifies what this build does with the seeds of a scenario.
func Build(scenario string) sim.Hash {
	if scenario == sim.FullClient {
		return fullclient.Build()
	}
	return fingerprint()
}

// fingerprint is that of this build, or 0 if a client loops for ever in one of the worlds that make it. A sweep then
// meets the loop as well, and reports it.
var fingerprint = sync.OnceValue(func() sim.Hash {
	var result atomic.Uint64
	if _, ended := watch(&atomic.Uint64{}, func() { result.Store(uint64(sim.Fingerprint())) }); !ended {
		return 0
	}
	return sim.Hash(result.Load())
})

type sweep struct {
	Options

	counting sync.Mutex // is held during a call of Chunk, which may wait for a disk. The other workers go on

	mu    sync.Mutex
	next  uint64  // seed that belongs to no part yet
	open  []*part // that are not complete
	ran   Sum     // seeds and findings of all batches, and the known findings
	total Chunk   // the sum of the chunks that count
	err   error   // the first one of Chunk

	endless bool // a world does not end
}

// part is the seeds of one chunk that run and follow each other: the whole chunk, unless it has seeds to skip.
type part struct {
	seeds Range
	left  Range   // seeds that no worker has yet
	done  []Chunk // sorted. There are seeds between any two of them
}

// add adds the result of a batch.
func (p *part) add(c Chunk) {
	p.done = append(p.done, c)
	slices.SortFunc(p.done, func(a, b Chunk) int { return cmp.Compare(a.First, b.First) })
	for i := len(p.done) - 1; i > 0; i-- {
		if before := &p.done[i-1]; before.First+before.Seeds == p.done[i].First {
			before.Add(&p.done[i].Sum)
			p.done = slices.Delete(p.done, i, i+1)
		}
	}
}

// work runs batches until there are none.
func (s *sweep) work(ctx context.Context) {
	w := newWorker(&s.Options)
	for {
		p, batch := s.take(ctx)
		if p == nil {
			return
		}
		if s.add(p, batch, w.run(batch)) {
			s.count(&p.done[0])
		}
	}
}

// take hands out the next batch; at the end, p is nil.
func (s *sweep) take(ctx context.Context) (p *part, batch Range) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ctx.Err() != nil || s.err != nil || s.foundEnough() != nil {
		return nil, Range{}
	}
	if len(s.open) > 0 {
		p = s.open[len(s.open)-1]
	}
	if p == nil || p.left.From == p.left.To {
		seeds := s.nextPart()
		if seeds.From == seeds.To {
			return nil, Range{}
		}
		p = &part{seeds: seeds, left: seeds}
		s.open = append(s.open, p)
	}
	size := uint64(batchSeeds)
	if s.Scenario == sim.FullClient {
		size = fullSeeds
	}
	batch = Range{p.left.From, p.left.From + min(p.left.To-p.left.From, size)}
	p.left.From = batch.To
	return p, batch
}

// foundEnough returns why the sweep ends early, or nil.
func (s *sweep) foundEnough() error {
	switch {
	case s.endless:
		return ErrHang
	case s.FindingsMax > 0 && s.ran.Signatures() >= s.FindingsMax:
		return ErrFindingsMax
	}
	return nil
}

// hasSeeds reports whether there are seeds that no worker took. Call it once, after the last worker.
func (s *sweep) hasSeeds() bool {
	for _, p := range s.open {
		if p.left.From < p.left.To {
			return true
		}
	}
	next := s.nextPart()
	return next.From < next.To
}

// nextPart returns the seeds of the next part, none at the end.
func (s *sweep) nextPart() Range {
	for s.next < s.Seeds.To {
		chunk := s.next / s.ChunkSeeds
		// The rest of the chunk, or of the sweep. The difference cannot overflow.
		rest := Range{s.next, s.next + min(s.Seeds.To-s.next, s.ChunkSeeds-s.next%s.ChunkSeeds)}
		if s.Shard.has(chunk) {
			rest = s.Skip.Gap(rest)
		} else {
			rest.From = rest.To
		}
		s.next = rest.To
		if rest.From < rest.To {
			return rest
		}
	}
	return Range{}
}

// add adds the result of a batch. It reports whether that was the last one of its part.
func (s *sweep) add(p *part, batch Range, sum Sum) (complete bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p.add(Chunk{Build: s.total.Build, Scenario: s.Scenario, First: batch.From, Sum: sum})
	s.ran.Seeds += sum.Seeds
	s.endless = s.endless || sum.Seeds < batch.To-batch.From
	for _, f := range sum.Findings {
		s.ran.addFinding(f)
	}
	if s.Progress != nil {
		s.Progress(s.ran.Seeds, s.ran.Signatures())
	}
	if p.done[0].Seeds < p.seeds.To-p.seeds.From {
		return false
	}
	s.open = slices.DeleteFunc(s.open, func(o *part) bool { return o == p })
	return true
}

// count reports a chunk and adds it to the total.
func (s *sweep) count(c *Chunk) {
	s.counting.Lock()
	defer s.counting.Unlock()
	err := s.err // only changes here
	if err == nil && s.Chunk != nil {
		err = s.Chunk(c)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err = err; err == nil {
		s.total.Add(&c.Sum)
	}
}
