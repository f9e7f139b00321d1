package explore

import (
	"encoding/binary"
	"slices"

	"ticketing/checker"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/recorder"
	"ticketing/sim/property"
	"ticketing/sim/spec"
)

// pollSteps is the number of steps between two calls of Options.Stop.
const pollSteps = 1024

// A worker is one depth-first search. The package documentation explains how workers share the states.
type worker struct {
	*search
	first bool // this worker calls Options.Stop and Watch, and counts the transitions of the root

	root            node    // not a state: its transitions lead to the initial states
	path            []*node // path[0] is an initial state; nodes beyond depth are kept for reuse
	depth           int     // index of the current state in path, or -1 at the root
	taken           uint64  // steps taken, including those that are in the report of another worker
	reachedDepthMax bool    // some path was cut off at the depth limit
	encoded         []byte  // scratch space for encoding a state
	checker         *checker.Checker
	report          Report // this worker's share; its Limit is empty until a limit ends the search
}

// A node is a state on the path of a worker.
//
// The worker goes through the transitions of a node in one or two passes. The first pass defers the successors that
// other workers have opened. If there were any, a second pass takes all transitions again, and joins the other workers
// in the successors that are still open.
type node struct {
	cluster *cluster.Cluster
	history recorder.Recorder // the history of the path up to here; empty unless linearizability is checked
	arrival goalListener      // the milestones of the transition that has led here
	choices choice.Odometer   // enumerates the transitions from this state, and starts over after the last
	mark    mark              // what the successors so far have shown; leave publishes it

	// fingerprint identifies the state in the visited set. clusterFingerprint leaves out the history, and serves to
	// detect cycles: the history includes the time, so it can differ in each round of a cycle.
	fingerprint        uint64
	clusterFingerprint uint64

	// countTransitions says that the transitions of this pass go into the report. It is set only in the first pass of
	// the worker that has opened the state, so that the report does not depend on the number of workers.
	countTransitions bool

	deferred   bool // the first pass has left a successor to another worker
	secondPass bool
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
	w.root.countTransitions = w.first
	for !exhausted && !w.mustStop() {
		switch n := w.at(w.depth); {
		case n.choices.Next():
			w.advance(n)
		case n.deferred:
			n.startSecondPass()
		case n != &w.root:
			w.leave(n)
		default:
			exhausted = true
		}
	}
}

// mustStop reports whether w has found a violation or reached a limit, or another worker has halted the search.
func (w *worker) mustStop() bool {
	return w.report.Violation != nil || w.report.Limit != "" || w.halted.Load()
}

// startSecondPass prepares n for taking its transitions again. Its choices have started over by themselves.
func (n *node) startSecondPass() {
	n.secondPass = true
	n.deferred = false
	n.countTransitions = false
}

// at returns the node at the given depth, and allocates it if the path has never been so long. The path can grow by
// only one node at a time.
func (w *worker) at(depth int) *node {
	switch depth {
	case -1:
		return &w.root
	case len(w.path):
		w.path = append(w.path, w.newNode())
	}
	return w.path[depth]
}

// newNode returns a node whose cluster makes the selected checks, and reports to Options.Watch if w does.
func (w *worker) newNode() *node {
	n := &node{cluster: w.newCluster(), arrival: goalListener{goal: w.goal}}
	n.cluster.Listen(&n.arrival)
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

// decisive returns the failure that ends the search, or nil if none of the failures counts.
func (t *task) decisive(failures []*trace.Failure) *trace.Failure {
	return sim.Decisive(failures, sim.Spec{Checks: t.checks})
}

// advance takes the transition that the choices of from select, and deals with its outcome. from is the current node.
// The step runs on a copy of its state, in the next node of the path.
func (w *worker) advance(from *node) {
	to := w.at(w.depth + 1)
	c := to.cluster
	count := uint64(0) // what this transition adds to a counter of the report
	if from.countTransitions {
		count = 1
	}

	stepped := true
	to.arrival.reset()
	if from == &w.root {
		c.Reset(w.params, &from.choices)
	} else {
		if !w.verifyCopies {
			// If the core panics here, Guard records that as the failure of c, and Step then does nothing.
			c.Guard(func() { c.CopyFrom(from.cluster) })
		} else if faithful := from.cluster.CopyTo(c); !faithful {
			// CopyTo has compared the copy with the original, and has recorded the failure in the original.
			w.recordViolation(*w.decisive(from.cluster.Failures()))
			return
		}
		to.history.CopyFrom(&from.history)
		c.SetSource(&from.choices)
		stepped = c.Step()
		w.report.Steps += count
		w.taken++
		w.poll()
	}
	w.report.Rules |= c.Score().Exercised & w.checks.Invariants() &^ CannotFail

	switch f := w.decisive(c.Failures()); {
	case f != nil:
		w.recordViolation(*f)
	case !stepped: // No step is enabled, so the path is complete.
		w.report.Terminal += count
		if w.checksHistories() {
			w.checkHistory(to)
		}
	case !w.opts.noSymmetry && c.StartedOutOfOrder():
		// Another path has the same run with the callers or clients swapped.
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
	if f := w.decisive(sim.HistoryFailures(&checked)); f != nil {
		w.recordViolation(*f)
	}
}

// poll ends the search if the task has used up its steps or Options.Stop asks for it. Only the first worker checks
// that, once in pollSteps steps.
func (w *worker) poll() {
	if !w.first || w.taken%pollSteps != 0 {
		return
	}
	if w.taken >= w.stepsMax {
		w.report.Limit = LimitStop
	} else if w.opts.Stop != nil && w.opts.Stop(int(w.states.Load())) {
		w.report.Limit = LimitStop
	}
}

// arrive looks up the state to, which is a successor of the current node from, and then enters, defers or skips it.
func (w *worker) arrive(from, to *node) {
	if f := w.setFingerprints(to); f != nil {
		w.recordViolation(*f)
		return
	}
	before := w.visited.visit(to.fingerprint)
	if w.isLivelock(to, before.status) {
		notes := []string{"the path does not end"}
		w.recordViolation(trace.Failure{Property: property.Livelock, At: to.cluster.Now(), Notes: notes})
		return
	}

	stepsLeft := w.opts.DepthMax - (w.depth + 1) // from the successor to the depth limit
	switch {
	case before.status == unseen:
		w.report.Digest += to.fingerprint
		if w.states.Add(1) > int64(w.opts.StatesMax) {
			w.report.Limit = LimitStates
		}
		to.countTransitions = true
		w.enter(to)
	case before.status == open && !from.secondPass:
		from.deferred = true
	case before.status == open:
		// Join the worker that has opened the state, and leave the counting to it.
		to.countTransitions = false
		w.enter(to)
	case before.status == truncated && stepsLeft > int(before.height):
		// This path to the state is shorter, so successors that were beyond the depth limit may now be within it. The
		// state is opened anew and its transitions count again, so Report.Steps has all the work of a bounded search.
		w.visited.update(to.fingerprint, mark{status: open})
		to.countTransitions = true
		w.enter(to)
	default: // The state is finished, or has been searched at least as deep as this path could.
		w.addSuccessor(to, before)
	}
}

// setFingerprints computes the fingerprints of n. If the core panics while it encodes its state, setFingerprints
// returns that failure instead.
func (w *worker) setFingerprints(n *node) *trace.Failure {
	n.cluster.Guard(func() { w.encoded = n.cluster.AppendState(w.encoded[:0]) })
	if f := w.decisive(n.cluster.Failures()); f != nil {
		return f
	}

	n.clusterFingerprint = fingerprint(w.encoded)
	n.fingerprint = n.clusterFingerprint
	if w.checksHistories() {
		w.encoded = binary.LittleEndian.AppendUint64(w.encoded[:0], n.clusterFingerprint)
		w.encoded = n.history.AppendState(n.cluster, w.encoded)
		n.fingerprint = fingerprint(w.encoded)
	}
	return nil
}

// isLivelock reports whether the path counts as endless if it goes on to successor, whose status is s.
func (w *worker) isLivelock(successor *node, s status) bool {
	if w.depth+1 == MaxDepth {
		return true
	}
	if s == finished { // Every path from the state ends, so it is on no cycle and the scan can be saved.
		return false
	}
	sameCluster := func(n *node) bool { return n.clusterFingerprint == successor.clusterFingerprint }
	return slices.ContainsFunc(w.path[:w.depth+1], sameCluster)
}

// enter makes the successor n the current node. If n is at the depth limit, enter leaves it again at once, as
// truncated.
func (w *worker) enter(n *node) {
	w.depth++
	w.report.Depth = max(w.report.Depth, w.depth)
	n.secondPass = false
	n.mark = mark{status: finished} // unless a successor turns out to be truncated
	if w.depth == w.opts.DepthMax {
		w.reachedDepthMax = true
		n.mark.status = truncated
		w.leave(n)
	}
}

// leave publishes the mark of the current node n in the visited set, and backtracks.
func (w *worker) leave(n *node) {
	if n.mark.status == truncated {
		// The longest path from n is unknown. Record the steps that were left, which arrive compares with those of the
		// next path that reaches n.
		n.mark.height = uint16(w.opts.DepthMax - w.depth)
	}
	w.visited.update(n.fingerprint, n.mark)
	w.depth--
	w.addSuccessor(n, n.mark)
}

// addSuccessor updates the mark of the current node, and the depth in the report, with the mark of its successor n,
// which is finished or truncated.
func (w *worker) addSuccessor(n *node, successor mark) {
	m := &w.at(w.depth).mark
	if successor.status == truncated {
		m.status = truncated
	}
	m.height = min(max(m.height, successor.height+1), MaxDepth)
	m.milestones = max(m.milestones, n.arrival.extend(successor.milestones))

	longestPath := w.depth + 1 + int(successor.height)
	w.report.Depth = min(max(w.report.Depth, longestPath), w.opts.DepthMax)
}

// recordViolation puts f into the report, which ends the search. The draws so far are its counterexample.
func (w *worker) recordViolation(f trace.Failure) {
	f.Step = int64(w.depth + 1)
	w.report.Violation = &Violation{Failure: f, Verdict: sim.VerdictOf(&f), Draws: w.draws()}
	w.report.Depth = max(w.report.Depth, w.depth+1)
}

// draws returns the draws of the current path, followed by those of the transition that is being taken.
func (w *worker) draws() (all []choice.Draw) {
	for depth := -1; depth <= w.depth; depth++ {
		all = append(all, w.at(depth).choices.Draws()...)
	}
	return all
}
