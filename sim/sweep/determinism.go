package sweep

import (
	"fmt"

	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/property"
)

const (
	determinismEvery = 128  // a sweep checks the determinism of one passing seed in this many
	examinedMax      = 1024 // bounds the signatures that a Session remembers
)

// runsTwice reports whether a sweep calls [Session.CheckDeterminism] for a seed that passes. It selects the last of
// every 128 seeds, so that a very short sweep does not pay for warming up a second runner. A driver's first seed runs
// twice too.
func runsTwice(seed uint64) bool { return seed%determinismEvery == determinismEvery-1 }

// CheckDeterminism returns first if its seed gives the same result again. Otherwise it returns a violation of
// client-determinism or an internal error, depending on who deviates; see [sim.Config.Repeat].
//
// Call it for every failure, because an earlier seed or chance may have caused that, and on a different Session from
// the one that produced first. Failures that are like one that it has examined cost nothing.
func (s *Session) CheckDeterminism(first sim.Result) sim.Result {
	switch {
	case Crashed(&first) && first.Driver == "", Untestable(&first) != nil:
		return first
	case Fails(&first):
		return s.checkFailure(first)
	}

	again := sim.Config{Spec: first.Spec, FailFast: first.FailFast, CloneEvery: first.CloneInterval()}
	second, _ := s.Run(first.Seed, again) // The scenario has run before.
	if first.SameRun(&second) {
		return first
	}
	if res := s.repeat(&first); Fails(&res) {
		return res
	}
	return unrepeatable(first, second)
}

// An examination is a failure before and after its determinism was checked.
type examination struct{ before, after sim.Result }

// checkFailure examines a failure if it could become the example of its finding. The others follow that example.
func (s *Session) checkFailure(first sim.Result) sim.Result {
	signature := first.Signature()
	e, ok := s.examined[signature]
	if !ok || first.Seed < e.before.Seed || first.Step < e.before.Step {
		e = examination{before: first, after: s.repeat(&first)}
		switch {
		case !Fails(&e.after):
			return unrepeatable(first, e.after)
		case e.after.Signature() != signature && !property.NeedsRepeat(e.after.Property):
			return e.after // This is what the seed shows by itself.
		}
		if s.examined == nil || len(s.examined) == examinedMax {
			s.examined = map[string]examination{}
		}
		s.examined[signature] = e
	}

	if e.after.Signature() == signature {
		return first
	}
	res := e.after
	res.Seed = first.Seed
	res.Spec = first.Spec
	res.Hash = first.Hash
	res.Summary = first.Summary
	return res
}

func (s *Session) repeat(first *sim.Result) sim.Result {
	res, _ := s.Run(first.Seed, sim.Config{Spec: first.Spec, Repeat: true}) // The scenario has run before.
	return res
}

// unrepeatable returns the failure for two runs of a seed whose difference no repetition has shown again.
func unrepeatable(first, second sim.Result) sim.Result {
	// Clients that are used again can carry over a fault from any earlier seed. If the simulator did that, it would
	// also show in runs that pass.
	verdict, id := sim.InternalError, property.Nondeterminism
	if first.Verdict == sim.Violation || second.Verdict == sim.Violation || first.Driver != "" {
		verdict, id = sim.Violation, adapter.PropertyDeterminism
	}
	setFailure(&first, verdict, id,
		fmt.Sprintf("first run: %s in step %d, hash %v", first.Signature(), first.Step, first.Hash),
		fmt.Sprintf("second run: %s in step %d, hash %v", second.Signature(), second.Step, second.Hash))
	first.Symptom = "only within the sweep"
	return first
}
