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
// To avoid duplicating work, a worker makes up to two passes over a node's transitions. In the first pass, it skips
// successors that other workers are already searching. If it skipped any, it takes every transition a second time and
// helps search the successors that are still unfinished.
type node struct {
	cluster *cluster.Cluster
	history recorder.Recorder // history up to this state; empty unless linearizability is checked
	arrival goalListener      // milestones passed by the incoming transition
	choices choice.Odometer   // enumerates outgoing transitions, wrapping around after the last
	mark    mark              // accumulated from the successors searched so far; published by leave

	// fingerprint identifies the state in the visited set. clusterFingerprint is used to detect cycles. Unlike
	// fingerprint, it excludes the history of calls, because the timestamps in the history could make a repeated state
	// look new.
	fingerprint        uint64
	clusterFingerprint uint64

	// countTransitions controls whether transitions from this node are counted in the report. Several workers may
	// search the same state, but the totals must not depend on the number of workers. Therefore only the first worker
	// to reach a state counts its transitions, and only during the first pass.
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
	return sim.Decisive(failures, sim.Spec{Checks: t.checks}, "")
}

// advance takes the transition selected by from.choices and handles the outcome. To leave the current state intact, it
// runs the step on a copy, which is stored in the next node on the path.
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
	if w.taken >= w.stepsMax || w.opts.Stop != nil && w.opts.Stop(int(w.states.Load())) {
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
		// The earlier search from this state was cut off by the depth limit. The current path is shorter, so the search
		// can now go further. Search the state again, and recount its transitions so that Report.Steps reflects all the
		// work done.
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
		// The depth limit cut off the search below n, so the length of its longest path is unknown. Record how many
		// steps were available instead. If a later path reaches n with more steps to spare, n is searched again.
		n.mark.height = uint16(w.opts.DepthMax - w.depth)
	}
	w.visited.update(n.fingerprint, n.mark)
	w.depth--
	w.addSuccessor(n, n.mark)
}

// addSuccessor merges the results for child node n into the current node and updates Report.Depth. The successor
// argument is n's mark, whose status must be finished or truncated.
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
