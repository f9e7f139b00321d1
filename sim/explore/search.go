package explore

import (
	"ticketing/model/trace"
	"ticketing/sim/choice"
	"ticketing/sim/internal/cluster"
)

// search is the state of a depth-first search.
type search struct {
	newCluster func() *cluster.Cluster
	params     *cluster.Params
	opts       Options
	stepsMax   uint64 // limit on the total number of steps

	visited   visitedSet
	initial   choice.Odometer // enumerates the initial states
	path      []node          // path[0] is an initial state; nodes beyond depth are kept for reuse
	depth     int             // index of the current state in path, or -1 if there is none
	truncated bool            // some path reached the depth limit
	encoded   []byte          // scratch space for encoding a state
	report    Report
}

// node is a state on the current path.
type node struct {
	cluster *cluster.Cluster
	choices choice.Odometer // enumerates the transitions from this state
	key     uint64          // the state's fingerprint
}

// run searches from scratch and leaves the result in s.report.
func (s *search) run() {
	s.report = Report{Limit: LimitNone}
	s.depth = -1
	s.truncated = false
	s.visited = newVisitedSet(s.opts.DepthMax < MaxDepth)
	s.initial.Reset()
	for i := range s.path {
		s.path[i].choices.Reset() // the last search may have stopped early
	}

	defer s.summarize()

	s.grow(0)
	for c := s.path[0].cluster; s.initial.Next(); {
		c.Reset(s.params, &s.initial)
		if f := c.Failure(); f != nil {
			s.violated(*f, 0)
			return
		}
		s.arrive(c)
		for s.depth >= 0 {
			if s.done() {
				return
			}
			s.advance()
		}
	}
}

// done reports whether the search found a violation or reached a limit. It polls Stop every 4,096 steps.
func (s *search) done() bool {
	r := &s.report
	switch {
	case r.Violation != nil:
	case len(s.visited.states) > s.opts.StatesMax:
		r.Limit = LimitStates
	case r.Steps&4095 == 4095 && (s.opts.Stop != nil && s.opts.Stop(len(s.visited.states)) || r.Steps >= s.stepsMax):
		r.Limit = LimitStop
	default:
		return false
	}
	return true
}

// summarize completes the report.
func (s *search) summarize() {
	if s.truncated && s.report.Limit == LimitNone {
		s.report.Limit = LimitDepth
	}
	s.report.States = uint64(len(s.visited.states))
	s.report.Digest = s.visited.digest
}

// grow makes sure that the path has a node at this depth.
func (s *search) grow(depth int) {
	if depth == len(s.path) {
		s.path = append(s.path, node{cluster: s.newCluster()})
	}
}

// advance takes the next untried transition from the current state, or backtracks if there is none.
func (s *search) advance() {
	s.grow(s.depth + 1)
	from := &s.path[s.depth]
	c := s.path[s.depth+1].cluster
	if !from.choices.Next() {
		s.visited.leave(from.key, s.depth)
		s.depth--
		return
	}

	c.CopyFrom(from.cluster)
	c.SetSource(&from.choices)
	s.report.Steps++
	more := c.Step()
	switch f := c.Failure(); {
	case f != nil:
		s.violated(*f, s.depth+1)
	case !more:
		s.report.Terminal++
	default:
		s.arrive(c)
	}
}

// arrive pushes the state c onto the path, unless it is pruned, already searched, or at the depth limit.
func (s *search) arrive(c *cluster.Cluster) {
	depth := s.depth + 1
	if !s.opts.noSymmetry && c.OutOfOrder() {
		s.report.Symmetric++
		return
	}

	s.encoded = c.AppendState(s.encoded[:0])
	key := fingerprint(s.encoded)
	switch s.visited.visit(key, depth) {
	case skip:
		return
	case cycle:
		f := trace.Failure{Property: Livelock, At: c.Now(), Notes: []string{"the path returns to this state"}}
		s.violated(f, depth)
		return
	}

	s.report.Depth = max(s.report.Depth, depth)
	if depth == s.opts.DepthMax {
		s.visited.leave(key, depth)
		s.truncated = true
		return
	}
	s.depth = depth
	s.path[depth].key = key
}

// violated records f, with the given number of steps of the current path as its counterexample.
func (s *search) violated(f trace.Failure, steps int) {
	f.Step = int64(steps)
	v := &Violation{Failure: f, scope: s.params.Scenario}
	v.Draws = append(v.Draws, s.initial.Draws()...)
	for i := range steps {
		v.Draws = append(v.Draws, s.path[i].choices.Draws()...)
	}
	s.report.Violation = v
	s.report.Depth = max(s.report.Depth, steps)
}
