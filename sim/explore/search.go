package explore

import (
	"ticketing/model/trace"
	"ticketing/sim/choice"
	"ticketing/sim/internal/cluster"
)

// search visits states depth first.
type search struct {
	newWorld func() *cluster.Cluster
	params   *cluster.Params
	o        Options
	depthMax int    // steps of a path
	stepsMax uint64 // steps in all

	table   table
	first   choice.Odometer // of the questions of World.Reset
	path    []node          // path[0] is the world after Reset
	depth   int             // steps of the path: path[depth] is its last state; -1: there is no path
	cut     bool            // a path was longer than depthMax
	encoded []byte
	report  Report
}

type node struct {
	world   *cluster.Cluster
	choices choice.Odometer // of the next step
	key     uint64
}

func (s *search) run() {
	s.report, s.depth, s.cut = Report{Limit: LimitNone}, -1, false
	s.table.reset(s.depthMax < MaxDepth)
	s.first.Reset()
	for i := range s.path {
		s.path[i].choices.Reset() // the last search may have ended early
	}
	defer s.sum()
	defer s.handlePanic()
	s.grow(0)
	for w := s.path[0].world; s.first.Next(); {
		w.Reset(s.params, &s.first)
		s.arrive(w)
		for s.depth >= 0 {
			if s.ended() {
				return
			}
			s.advance()
		}
	}
}

// ended reports whether there is a violation or a limit is reached.
func (s *search) ended() bool {
	r := &s.report
	switch {
	case r.Violation != nil:
	case s.table.used > s.o.StatesMax:
		r.Limit = LimitStates
	case r.Steps&4095 == 4095 && (s.o.Stop != nil && s.o.Stop(s.table.used) || r.Steps >= s.stepsMax):
		r.Limit = LimitStop
	default:
		return false
	}
	return true
}

func (s *search) sum() {
	if s.cut && s.report.Limit == LimitNone {
		s.report.Limit = LimitDepth
	}
	s.report.States, s.report.Digest = uint64(s.table.used), s.table.digest()
}

// grow makes sure that the path has a node at this depth.
func (s *search) grow(depth int) {
	if depth == len(s.path) {
		s.path = append(s.path, node{world: s.newWorld()})
	}
}

// advance takes the next step with the next answers in the last state of the path. If there are none left, it leaves
// the state.
func (s *search) advance() {
	s.grow(s.depth + 1)
	from, w := &s.path[s.depth], s.path[s.depth+1].world
	if !from.choices.Next() {
		s.table.leave(from.key)
		s.depth--
		return
	}
	w.CopyFrom(from.world)
	w.SetSource(&from.choices)
	s.report.Steps++
	more := w.Step()
	switch f := w.Failure(); {
	case f != nil:
		s.violated(*f, s.depth+1)
	case !more:
		s.report.Ends++
	default:
		s.arrive(w)
	}
}

// arrive handles the state to which a step leads. If it is new, it becomes the last one of the path.
func (s *search) arrive(w *cluster.Cluster) {
	depth := s.depth + 1
	if !s.o.NoSymmetry && w.OutOfOrder() {
		s.report.Symmetric++
		return
	}
	s.encoded = w.AppendState(s.encoded[:0])
	key := keyOf(s.encoded)
	switch s.table.visit(key, depth) {
	case known:
		return
	case onPath:
		s.violated(trace.Failure{Property: Livelock, At: w.Now(), Notes: []string{"the path returns to this state"}}, depth)
		return
	}
	s.report.Depth = max(s.report.Depth, depth)
	if depth == s.depthMax {
		s.table.leave(key)
		s.cut = true
		return
	}
	s.depth = depth
	s.path[depth].key = key
}

// violated notes a failure in the last of so many steps.
func (s *search) violated(f trace.Failure, steps int) {
	f.Step = int64(steps)
	v := &Violation{Failure: f}
	v.Draws = append(v.Draws, s.first.Draws()...)
	for i := range steps {
		v.Draws = append(v.Draws, s.path[i].choices.Draws()...)
	}
	s.report.Violation = v
	s.report.Depth = max(s.report.Depth, steps)
}

// handlePanic turns a panic into a violation if Options.Panicked knows its failure.
func (s *search) handlePanic() {
	if s.o.Panicked == nil {
		return
	}
	what := recover()
	if what == nil {
		return
	}
	f := s.o.Panicked(what)
	if f == nil {
		panic(what)
	}
	f.At = s.path[s.depth+1].world.Now()
	s.violated(*f, s.depth+1)
}
