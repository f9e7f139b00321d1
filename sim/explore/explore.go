package explore

import (
	"cmp"

	"ticketing/model/trace"
	"ticketing/sim/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/scenario"
)

// Livelock is the property that a path violates when it returns to one of its own states.
const Livelock = "round"

// MaxDepth bounds the steps of a path: the search keeps a world for each.
const MaxDepth = 1 << 14

// Options bounds a search. A zero field takes its default.
type Options struct {
	StatesMax  int                   // distinct states; default 1 << 27: a table of 2 GB
	DepthMax   int                   // steps of a path; default and most: MaxDepth
	Stop       func(states int) bool // is called now and then with the states so far; true ends the search
	NoSymmetry bool                  // visit symmetric states too
	// Panicked returns the failure that a panic during a step means, or nil. Without a failure the panic goes on.
	Panicked func(what any) *trace.Failure
}

// Limit is what ended a search early.
type Limit string

const (
	LimitNone   Limit = "none"        // the search visited every state
	LimitStates Limit = "states"      // Options.StatesMax
	LimitDepth  Limit = "depth"       // Options.DepthMax: deeper states were not visited
	LimitStop   Limit = "interrupted" // Options.Stop
)

// Report is the result of a search.
type Report struct {
	States    uint64     `json:"states"`              // distinct
	Digest    uint64     `json:"digest,string"`       // of the set of states
	Steps     uint64     `json:"steps"`               // taken
	Ends      uint64     `json:"ends"`                // states without an enabled step
	Symmetric uint64     `json:"symmetric"`           // states that were left out because a symmetric one is visited
	Depth     int        `json:"depth"`               // steps of the longest path
	Limit     Limit      `json:"limit"`               // what ended the search early
	Violation *Violation `json:"violation,omitempty"` // nil: none
}

// Violation is a failure and a path to it, whose last step is Failure.Step.
type Violation struct {
	trace.Failure
	Draws    []choice.Draw `json:"-"`        // the answers that lead to it, from World.Reset on
	Shortest bool          `json:"shortest"` // no path to a violation has fewer steps
}

// Run visits every state of the world that p describes, until a violation or a limit. newWorld makes a world with the
// cores and the audits to be checked.
func Run(newWorld func() *cluster.Cluster, p *cluster.Params, o Options) Report {
	o.StatesMax, o.DepthMax = cmp.Or(o.StatesMax, 1<<27), min(cmp.Or(o.DepthMax, MaxDepth), MaxDepth)
	s := &search{newWorld: newWorld, params: p, o: o, depthMax: o.DepthMax, stepsMax: 1<<64 - 1}
	s.run()
	report := s.report
	if report.Violation != nil {
		s.shorten(report.Violation)
	}
	return report
}

// shortenSteps bounds each search for a shorter path, in steps.
const shortenSteps = 20_000_000

// shorten replaces a violation by one with the shortest path: it searches all paths of one step, of two, and so on.
func (s *search) shorten(v *Violation) {
	s.stepsMax = shortenSteps
	for s.depthMax = 0; s.depthMax < int(v.Step); s.depthMax++ {
		s.run()
		if s.report.Violation != nil {
			*v = *s.report.Violation
			break
		}
		if l := s.report.Limit; l == LimitStates || l == LimitStop {
			return
		}
	}
	v.Shortest = true
}

// Scope is a configuration that can be searched exhaustively.
type Scope = scenario.Scenario

// Scopes lists all scopes.
var Scopes = scenario.Scopes

// The arguments of Run for a search with all checks.
var (
	NewLockstep  = cluster.NewLockstep
	PanicFailure = cluster.PanicFailure
)
