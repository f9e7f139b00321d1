package explore

import (
	"slices"

	"ticketing/model/trace"
	"ticketing/sim/choice"
	"ticketing/sim/internal/cluster"
)

// pollSteps is the number of steps between two calls of Options.Stop.
const pollSteps = 4096

// A worker is one depth-first search. The package documentation explains how workers share the states.
type worker struct {
	*search
	first bool // this worker calls Options.Stop and counts the transitions of the root

	root      node    // not a state: its transitions lead to the initial states
	path      []*node // path[0] is an initial state; nodes beyond depth are kept for reuse
	depth     int     // index of the current state in path, or -1 at the root
	taken     uint64  // steps taken, including those that another worker counts
	truncated bool    // some path reached the depth limit
	encoded   []byte  // scratch space for encoding a state
	report    Report  // this worker's share
}

// node is a state on the path of a worker.
type node struct {
	cluster *cluster.Cluster
	choices choice.Odometer // enumerates the transitions from this state
	key     uint64          // the state's fingerprint
	mark    mark            // the state's mark if it has no further successors

	counts   bool // the transitions go into the report; true in only one pass of one worker
	deferred bool // this pass has left a successor to another worker
	joining  bool // this is the second pass, which defers nothing
}

// work searches until every state is finished or the search halts. If it ends early or panics, it halts the others.
func (w *worker) work() {
	exhausted := false
	defer func() {
		if !exhausted {
			w.halted.Store(true)
		}
	}()

	w.depth = -1
	w.root.counts = w.first
	for !exhausted && w.report.Violation == nil && w.report.Limit == "" && !w.halted.Load() {
		switch n := w.at(w.depth); {
		case n.choices.Next():
			w.advance(n)
		case n.deferred:
			n.counts, n.deferred, n.joining = false, false, true
		case n != &w.root:
			w.leave(n)
		default:
			exhausted = true
		}
	}
}

// at returns the node at the given depth, which is at most one more than any before.
func (w *worker) at(depth int) *node {
	switch depth {
	case -1:
		return &w.root
	case len(w.path):
		w.path = append(w.path, &node{cluster: w.newCluster()})
	}
	return w.path[depth]
}

// advance takes the transition that the choices of the current node select.
func (w *worker) advance(from *node) {
	to := w.at(w.depth + 1)
	c := to.cluster
	count := uint64(0)
	if from.counts {
		count = 1
	}

	more := true
	if from == &w.root {
		c.Reset(w.params, &from.choices)
	} else {
		c.Guard(func() { c.CopyFrom(from.cluster) })
		c.SetSource(&from.choices)
		more = c.Step()
		w.report.Steps += count
		w.poll()
	}
	w.report.Rules |= c.Score().Exercised

	switch f := c.Failure(); {
	case f != nil:
		w.violated(*f)
	case !more:
		w.report.Terminal += count
	case !w.opts.noSymmetry && c.OutOfOrder():
		w.report.Symmetric += count
	default:
		w.arrive(from, to)
	}
}

// poll counts a step, and now and then checks whether to stop.
func (w *worker) poll() {
	w.taken++
	if !w.first || w.taken%pollSteps != 0 {
		return
	}
	if w.taken >= w.stepsMax || w.opts.Stop != nil && w.opts.Stop(int(w.states.Load())) {
		w.report.Limit = LimitStop
	}
}

// arrive decides what to do with a successor of the current node.
func (w *worker) arrive(from, to *node) {
	to.cluster.Guard(func() { w.encoded = to.cluster.AppendState(w.encoded[:0]) })
	if f := to.cluster.Failure(); f != nil {
		w.violated(*f)
		return
	}
	to.key = fingerprint(w.encoded)
	m := w.visited.visit(to.key)
	to.counts = m.status == unseen

	switch {
	case m.status == unseen:
		w.report.Digest += to.key
		if w.states.Add(1) > int64(w.opts.StatesMax) {
			w.report.Limit = LimitStates
		}
		w.enter(to)
	case m.status == open && w.onPath(to.key):
		notes := []string{"the path returns to this state"}
		w.violated(trace.Failure{Property: Livelock, At: to.cluster.Now(), Notes: notes})
	case m.status == open && from.joining:
		w.enter(to)
	case m.status == open:
		from.deferred = true
	case m.status == truncated && w.opts.depthBounded() && w.depth+1+int(m.height) < w.opts.DepthMax:
		// This path is shorter, so successors that were beyond the depth limit may now be within it.
		w.visited.update(to.key, mark{status: open})
		to.counts = true
		w.enter(to)
	default:
		w.searched(m)
	}
}

func (w *worker) onPath(key uint64) bool {
	return slices.ContainsFunc(w.path[:w.depth+1], func(n *node) bool { return n.key == key })
}

// enter makes a successor the current node, unless it is at the depth limit.
func (w *worker) enter(n *node) {
	w.depth++
	w.report.Depth = max(w.report.Depth, w.depth)
	n.joining = false
	n.mark = mark{status: finished}
	if w.depth == w.opts.DepthMax {
		w.truncated = true
		n.mark.status = truncated
		w.leave(n)
	}
}

// leave publishes the mark of the current node and backtracks.
func (w *worker) leave(n *node) {
	if n.mark.status == truncated {
		n.mark.height = uint16(w.opts.DepthMax - w.depth)
	}
	w.visited.update(n.key, n.mark)
	w.depth--
	w.searched(n.mark)
}

// searched notes that the current node has a successor that is finished or truncated.
func (w *worker) searched(successor mark) {
	m := &w.at(w.depth).mark
	m.status = min(m.status, successor.status)
	m.height = min(max(m.height, successor.height+1), MaxDepth)
	w.report.Depth = min(max(w.report.Depth, w.depth+1+int(successor.height)), w.opts.DepthMax)
}

// violated records f. Its counterexample is the current path and the transition just taken.
func (w *worker) violated(f trace.Failure) {
	steps := w.depth + 1
	f.Step = int64(steps)
	v := &Violation{Failure: f}
	for depth := -1; depth < steps; depth++ {
		v.Draws = append(v.Draws, w.at(depth).choices.Draws()...)
	}
	w.report.Violation = v
	w.report.Depth = max(w.report.Depth, steps)
}
