package explore

import (
	"cmp"
	"fmt"
	"sync"
	"sync/atomic"

	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/spec"
)

// A task specifies what to search and the limits that apply.
type task struct {
	newCluster func() *cluster.Cluster
	params     *config.Params
	goal       scenario.Goal
	checks     spec.Checks
	opts       Options // options with defaults applied
	stepsMax   uint64  // step limit for the first worker

	verifyCopies bool // check that each copy of a core encodes identically to its original
}

// A search holds the state shared by all workers.
type search struct {
	task
	halted  atomic.Bool // stops all workers; set when any worker exits early or panics
	visited visitedSet
	states  atomic.Int64 // the size of visited

	histories visitedSet // fingerprints of the complete histories already checked
}

// run performs a new search with n workers. The first worker runs on the calling goroutine. If any other worker panics,
// run propagates the panic to the caller.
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
		// Recovering from the worker's panic discarded its stack trace. Repeat the search on this goroutine, where the
		// same panic will most likely occur again and print a useful trace.
		t.run(1)
		panic(p)
	}
	return s.summarize(workers)
}

// summarize combines the workers' reports.
func (s *search) summarize(workers []*worker) Report {
	// Cap the count so that it is deterministic even if several workers exceed StatesMax concurrently.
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
	case sum.Limit != "": // A limit that stopped the whole search takes precedence over the depth limit.
	case reachedDepthMax:
		sum.Limit = LimitDepth
	default:
		sum.Limit = LimitNone
	}
	if sum.Exhausted() {
		// Every worker covered all initial states, so all their roots have the same count of milestones.
		sum.GoalReached = int(workers[0].root.mark.milestones) == len(s.goal)
		sum.Unevaluated = unevaluated(s.checks, &sum)
	}
	return sum
}

// unevaluated computes r.Unevaluated for a search that ran the selected checks.
func unevaluated(selected spec.Checks, r *Report) []string {
	evaluated := spec.Checks(r.Rules)
	if r.Histories > 0 {
		evaluated |= spec.CheckLinearizability
	}
	return selected.Outside(evaluated)
}
