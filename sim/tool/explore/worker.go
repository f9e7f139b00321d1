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

// pollSteps is the number of steps between calls to Options.Stop.
const pollSteps = 1024

// A worker runs one depth-first search. See the package documentation for how workers cooperate.
type worker struct {
	*search
	first bool // only the first worker calls Options.Stop and Watch and counts the root's transitions

	root            node    // virtual node whose transitions lead to the initial states
	path            []*node // path[0] is an initial state; nodes beyond depth are kept for reuse
	depth           int     // index of the current state in path, or -1 at the root
	taken           uint64  // steps taken, including those counted in another worker's report
	reachedDepthMax bool    // some path was cut off at the depth limit
	encoded         []byte  // scratch space for encoding a state
	checker         *checker.Checker
	report          Report // this worker's results; Limit is empty until a limit stops the search
}

// A node is a state on a worker's current path.
//
// The worker makes up to two passes over a node's transitions. The first pass defers successors that other workers have
// opened. If any were deferred, a second pass repeats every transition and helps search the successors that are still
// open.
type node struct {
	cluster *cluster.Cluster
	history recorder.Recorder // history up to this state; empty unless linearizability is checked
	arrival goalListener      // milestones passed by the incoming transition
	choices choice.Odometer   // enumerates outgoing transitions, wrapping around after the last
	mark    mark              // accumulated from the successors searched so far; published by leave

	// fingerprint identifies the state in the visited set. clusterFingerprint is used to detect cycles. It excludes the
	// history, whose timestamps can differ on each trip around a cycle.
	fingerprint        uint64
	clusterFingerprint uint64

	// countTransitions controls whether this pass's transitions are counted in the report. It is set only for the first
	// pass by the worker that opened the state, so that the counts do not depend on the number of workers.
	countTransitions bool

	deferred   bool // the first pass skipped a successor that another worker had opened
	secondPass bool
}

// work searches until every state is finished or the search halts. If it exits early or panics, it halts the other
// workers.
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

// startSecondPass prepares n to repeat its transitions. n.choices wraps around automatically and needs no reset.
func (n *node) startSecondPass() {
	n.secondPass = true
	n.deferred = false
	n.countTransitions = false
}

// at returns the node at the given depth, allocating it on first use. depth must not exceed len(w.path).
func (w *worker) at(depth int) *node {
	switch depth {
	case -1:
		return &w.root
	case len(w.path):
		w.path = append(w.path, w.newNode())
	}
	return w.path[depth]
}

// newNode returns a node set up for the selected checks. The first worker's nodes also call Options.Watch.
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

// decisive returns the failure that should end the search, or nil if all the failures can be ignored.
func (t *task) decisive(failures []*trace.Failure) *trace.Failure {
	return sim.Decisive(failures, sim.Spec{Checks: t.checks})
}

// advance takes the current node's next transition, selected by from.choices, and handles the outcome. The step runs on
// a copy of the state, stored in the next node on the path.
func (w *worker) advance(from *node) {
	to := w.at(w.depth + 1)
	c := to.cluster
	count := uint64(0) // 1 if this transition is counted in the report
	if from.countTransitions {
		count = 1
	}

	stepped := true
	to.arrival.reset()
	if from == &w.root {
		c.Reset(w.params, &from.choices)
	} else {
		if !w.verifyCopies {
			// If the core panics here, Guard records a failure in c and Step becomes a no-op.
			c.Guard(func() { c.CopyFrom(from.cluster) })
		} else if faithful := from.cluster.CopyTo(c); !faithful {
			// The copy differs from the original. CopyTo recorded the failure in the original cluster.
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
		// Another path covers the same run with the callers or clients swapped.
		w.report.Symmetric += count
	default:
		w.arrive(from, to)
	}
}

// checkHistory checks a complete path's history, unless an identical history was already checked.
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

// poll stops the search if the step budget is exhausted or Options.Stop returns true. Only the first worker polls, once
// every pollSteps steps.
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

// arrive looks up a successor of the current node in the visited set, then enters, defers or skips it.
func (w *worker) arrive(from, to *node) {
	if f := w.setFingerprints(to); f != nil {
		w.recordViolation(*f)
		return
	}
	before := w.visited.visit(to.fingerprint)
	if w.isLivelock(to, before.status) {
		notes := []string{"the path does not terminate"}
		w.recordViolation(trace.Failure{Property: property.Livelock, At: to.cluster.Now(), Notes: notes})
		return
	}

	stepsLeft := w.opts.DepthMax - (w.depth + 1) // distance from the successor to the depth limit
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
		// Help the worker that opened the state. Only that worker counts the transitions.
		to.countTransitions = false
		w.enter(to)
	case before.status == truncated && stepsLeft > int(before.height):
		// This path reaches the state sooner, so successors that were beyond the depth limit may now be within it.
		// Reopen the state and count its transitions again, so that Report.Steps reflects all the work done.
		w.visited.update(to.fingerprint, mark{status: open})
		to.countTransitions = true
		w.enter(to)
	default: // The state is finished or was already searched at least as deeply as this path allows.
		w.addSuccessor(to, before)
	}
}

// setFingerprints computes n's fingerprints. It returns a failure if the core panics while encoding its state.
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

// isLivelock reports whether extending the path to successor, whose status is s, forms a cycle or reaches MaxDepth.
func (w *worker) isLivelock(successor *node, s status) bool {
	if w.depth+1 == MaxDepth {
		return true
	}
	if s == finished { // All paths from a finished state terminate, so it cannot be on a cycle.
		return false
	}
	sameCluster := func(n *node) bool { return n.clusterFingerprint == successor.clusterFingerprint }
	return slices.ContainsFunc(w.path[:w.depth+1], sameCluster)
}

// enter makes successor n the current node. If n is at the depth limit, enter marks it as truncated and immediately
// backtracks.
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

// leave publishes the current node's mark to the visited set and backtracks.
func (w *worker) leave(n *node) {
	if n.mark.status == truncated {
		// The longest path from n is unknown. Record the remaining depth instead, so that arrive can tell whether a
		// later path to n could search deeper.
		n.mark.height = uint16(w.opts.DepthMax - w.depth)
	}
	w.visited.update(n.fingerprint, n.mark)
	w.depth--
	w.addSuccessor(n, n.mark)
}

// addSuccessor merges the mark of n, a finished or truncated successor, into the current node's mark and updates the
// reported depth.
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

// recordViolation adds f to the report, with the current draws as its counterexample. This stops the search.
func (w *worker) recordViolation(f trace.Failure) {
	f.Step = int64(w.depth + 1)
	w.report.Violation = &Violation{Failure: f, Verdict: sim.VerdictOf(&f), Draws: w.draws()}
	w.report.Depth = max(w.report.Depth, w.depth+1)
}

// draws returns the draws along the current path, including the transition in progress.
func (w *worker) draws() (all []choice.Draw) {
	for depth := -1; depth <= w.depth; depth++ {
		all = append(all, w.at(depth).choices.Draws()...)
	}
	return all
}
