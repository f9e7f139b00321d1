package explore

import (
	"encoding/binary"
	"slices"

	"ticketing/checker"
	"ticketing/checker/invariant"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/property"
	"ticketing/sim/spec"
)

// pollSteps is the number of steps between two calls of Options.Stop.
const pollSteps = 1024

// A worker is one depth-first search. The package documentation explains how workers share the states.
type worker struct {
	*search
	first bool // this worker calls Options.Stop and Watch, and counts the transitions of the root

	root      node    // not a state: its transitions lead to the initial states
	path      []*node // path[0] is an initial state; nodes beyond depth are kept for reuse
	depth     int     // index of the current state in path, or -1 at the root
	taken     uint64  // steps taken, including those that another worker counts
	truncated bool    // some path reached the depth limit
	encoded   []byte  // scratch space for encoding a state
	checker   *checker.Checker
	report    Report // this worker's share
}

// node is a state on the path of a worker.
type node struct {
	cluster    *cluster.Cluster
	history    cluster.Recorder // of the path up to here; empty unless linearizability is checked
	choices    choice.Odometer  // enumerates the transitions from this state
	key        uint64           // the state's fingerprint
	clusterKey uint64           // the same without the history, which never repeats
	mark       mark             // the state's mark if it has no further successors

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
	w.checker = checker.New()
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
		w.path = append(w.path, w.newNode())
	}
	return w.path[depth]
}

func (w *worker) newNode() *node {
	n := &node{cluster: w.newCluster()}
	n.cluster.SkipInvariants(invariant.Every &^ w.checks.Invariants())
	if w.checksHistories() {
		n.cluster.Listen(&n.history)
	}
	if w.first && w.opts.Watch != nil {
		draws := w.draws
		n.cluster.SetWatch(func(inClient bool) { w.opts.Watch(inClient, draws) })
	}
	return n
}

func (t *task) checksHistories() bool { return t.checks.Has(spec.CheckLinearizability) }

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
		if !w.checksCopies {
			c.Guard(func() { c.CopyFrom(from.cluster) })
		} else if !from.cluster.CopyTo(c) {
			w.violated(*from.cluster.Failure())
			return
		}
		to.history.CopyFrom(&from.history)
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
		if w.checksHistories() {
			w.checkHistory(to)
		}
	case !w.opts.noSymmetry && c.OutOfOrder():
		w.report.Symmetric += count
	default:
		w.arrive(from, to)
	}
}

// checkHistory checks the history of a complete path, unless another path has had the same.
func (w *worker) checkHistory(end *node) {
	w.encoded = end.history.AppendHistory(w.encoded[:0])
	if w.histories.visit(fingerprint(w.encoded)).status != unseen {
		return
	}
	w.report.Histories++

	checked := w.checker.Check(end.history.History())
	f := trace.Failure{Property: checked.Property, At: trace.Time(checked.At), Notes: checked.Evidence}
	switch checked.Verdict {
	case checker.Pass:
	case checker.Violation:
		w.violated(f)
	case checker.Invalid:
		f.Property = property.ValidHistory
		w.violated(f)
	default: // No history of a scope is long enough to use up the budget.
		f.Property = string(checker.InternalError)
		w.violated(f)
		w.report.Violation.Verdict = sim.InternalError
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
	to.clusterKey = fingerprint(w.encoded)
	to.key = to.clusterKey
	if w.checksHistories() {
		w.encoded = binary.LittleEndian.AppendUint64(w.encoded[:0], to.clusterKey)
		w.encoded = to.history.AppendState(to.cluster.Now(), w.encoded)
		to.key = fingerprint(w.encoded)
	}
	m := w.visited.visit(to.key)
	to.counts = m.status == unseen

	switch {
	case m.status != finished && w.onPath(to.clusterKey), w.depth+1 == MaxDepth:
		notes := []string{"the path does not end"}
		w.violated(trace.Failure{Property: property.Livelock, At: to.cluster.Now(), Notes: notes})
	case m.status == unseen:
		w.report.Digest += to.key
		if w.states.Add(1) > int64(w.opts.StatesMax) {
			w.report.Limit = LimitStates
		}
		w.enter(to)
	case m.status == open && from.joining:
		w.enter(to)
	case m.status == open:
		from.deferred = true
	case m.status == truncated && w.depth+1+int(m.height) < w.opts.DepthMax:
		// This path is shorter, so successors that were beyond the depth limit may now be within it.
		w.visited.update(to.key, mark{status: open})
		to.counts = true
		w.enter(to)
	default:
		w.searched(m)
	}
}

func (w *worker) onPath(clusterKey uint64) bool {
	return slices.ContainsFunc(w.path[:w.depth+1], func(n *node) bool { return n.clusterKey == clusterKey })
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

// violated records f, with the draws so far as its counterexample.
func (w *worker) violated(f trace.Failure) {
	f.Step = int64(w.depth + 1)
	v := &Violation{Failure: f, Verdict: sim.Violation, Draws: w.draws()}
	if rule.KindOf(f.Property) == rule.Assumption {
		v.Verdict = sim.Assumption
	}
	w.report.Violation = v
	w.report.Depth = max(w.report.Depth, w.depth+1)
}

// draws returns those of the current path, and of the transition that is being taken.
func (w *worker) draws() (all []choice.Draw) {
	for depth := -1; depth <= w.depth; depth++ {
		all = append(all, w.at(depth).choices.Draws()...)
	}
	return all
}
