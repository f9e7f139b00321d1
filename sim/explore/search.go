package explore

import (
	"cmp"
	"fmt"
	"sync"
	"sync/atomic"

	"ticketing/sim/internal/cluster"
	"ticketing/sim/spec"
)

// A task says what to search and within which limits.
type task struct {
	newCluster func() *cluster.Cluster
	params     *cluster.Params
	checks     spec.Checks
	opts       Options // with the defaults filled in
	stepsMax   uint64  // limit on the steps of the first worker

	checksCopies bool // each copy of a core must have the encoding of its original
}

// search is what the workers of one search share.
type search struct {
	task
	halted  atomic.Bool // tells all workers to return
	visited visitedSet
	states  atomic.Int64 // the size of visited

	histories visitedSet // those that have been checked
}

// run searches from scratch with n workers. The first runs on the calling goroutine, which also gets the panics of the
// others.
func (t task) run(n int) Report {
	s := &search{task: t}
	workers := make([]*worker, n)
	for i := range workers {
		workers[i] = &worker{search: s, first: i == 0}
	}

	var others sync.WaitGroup
	defer others.Wait() // in case the first worker panics
	panics := make(chan any, n)
	for _, w := range workers[1:] {
		others.Go(func() {
			returned := false
			defer func() {
				if !returned { // a panic, or runtime.Goexit
					panics <- fmt.Sprint(recover())
				}
			}()
			w.work()
			returned = true
		})
	}
	workers[0].work()
	others.Wait()

	if len(panics) > 0 {
		p := <-panics
		t.run(1) // most likely panics too, and then with the stack of the cause
		panic(p)
	}
	return s.summarize(workers)
}

// summarize adds up the reports of the workers.
func (s *search) summarize(workers []*worker) Report {
	// Several workers may cross the limit at once.
	sum := Report{States: min(uint64(s.states.Load()), uint64(s.opts.StatesMax)+1)}
	otherwise := LimitNone
	for _, w := range workers {
		r := &w.report
		sum.Histories += r.Histories
		sum.Digest += r.Digest
		sum.Steps += r.Steps
		sum.Terminal += r.Terminal
		sum.Symmetric += r.Symmetric
		sum.Rules |= r.Rules
		sum.Depth = max(sum.Depth, r.Depth)
		sum.Limit = cmp.Or(sum.Limit, r.Limit)
		sum.Violation = cmp.Or(sum.Violation, r.Violation)
		if w.truncated {
			otherwise = LimitDepth
		}
	}
	sum.Limit = cmp.Or(sum.Limit, otherwise)
	return sum
}
