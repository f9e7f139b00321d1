package explore

import (
	"cmp"
	"fmt"
	"sync"
	"sync/atomic"

	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/spec"
)

// A task says what to search and within which limits.
type task struct {
	newCluster func() *cluster.Cluster
	params     *cluster.Params
	goal       scenario.Goal
	checks     spec.Checks
	opts       Options // with the defaults filled in
	stepsMax   uint64  // limit on the steps of the first worker

	verifyCopies bool // require each copy of a core to have the encoding of its original
}

// A search is what the workers of one search share.
type search struct {
	task
	halted  atomic.Bool // tells all workers to return; set by one that ends early or panics
	visited visitedSet
	states  atomic.Int64 // the size of visited

	histories visitedSet // the fingerprints of the complete histories that have been checked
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
		// The stack of the other goroutine is lost. A search on this goroutine most likely runs into the same panic,
		// which then has the stack of its cause.
		t.run(1)
		panic(p)
	}
	return s.summarize(workers)
}

// summarize adds up the reports of the workers.
func (s *search) summarize(workers []*worker) Report {
	// Several workers may cross StatesMax at once. The report must not depend on how many did.
	sum := Report{States: min(uint64(s.states.Load()), uint64(s.opts.StatesMax)+1)}
	reachedDepthMax := false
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
		reachedDepthMax = reachedDepthMax || w.reachedDepthMax
	}

	switch {
	case sum.Limit != "": // A limit that has ended the whole search says more than one that has cut off some paths.
	case reachedDepthMax:
		sum.Limit = LimitDepth
	default:
		sum.Limit = LimitNone
	}
	if sum.Exhausted() { // Every worker has then been through all initial states.
		sum.GoalReached = int(workers[0].root.mark.milestones) == len(s.goal)
		sum.Unevaluated = unevaluated(s.checks, &sum)
	}
	return sum
}

// unevaluated returns the value of r.Unevaluated for a search that has made the selected checks.
func unevaluated(selected spec.Checks, r *Report) []string {
	evaluated := spec.Checks(r.Rules)
	if r.Histories > 0 {
		evaluated |= spec.CheckLinearizability
	}
	return selected.Outside(evaluated)
}
