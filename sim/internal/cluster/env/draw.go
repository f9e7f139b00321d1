package env

import "ticketing/sim/engine/choice"

// A Handle gives one part of the cluster access to the Env and to a random stream. The streams are derived
// independently from the seed, so an extra draw from one stream does not affect the others.
type Handle struct {
	*Env
	stream choice.Stream
}

// WithStream returns a Handle that draws from stream s.
func (e *Env) WithStream(s choice.Stream) Handle { return Handle{Env: e, stream: s} }

// Choose draws a number in [0, n). The name identifies the draw in replay files.
func (h Handle) Choose(name string, n int) int {
	return h.Source.Choose(choice.Label{Stream: h.stream, Name: name}, n)
}

// Chance returns true with probability prob/choice.ProbOne. prob must not be 0.
func (h Handle) Chance(name string, prob uint16) bool {
	return h.Source.Choose(choice.Label{Stream: h.stream, Name: name, Probability: prob}, 2) == 1
}

// Confirm marks an action as optional, so that the shrinker can drop it when minimizing a failing run. It normally
// returns true, but the result is recorded as a random draw that the shrinker can change to false. For example, the
// workload calls Confirm before each acquire, which lets the shrinker end a long run early.
//
// During model checking, Confirm returns true without recording a draw.
func (h Handle) Confirm(name string) bool {
	return h.Params.IsScope() || h.Chance(name, choice.ProbOne)
}

// ChooseWhere returns a random i in [0, n) for which eligible(i) is true. If there is none, it returns -1 without
// drawing.
func (h Handle) ChooseWhere(name string, n int, eligible func(i int) bool) int {
	count := 0
	for i := range n {
		if eligible(i) {
			count++
		}
	}
	if count == 0 {
		return -1
	}

	skip := h.Choose(name, count)
	for i := 0; ; i++ {
		if !eligible(i) {
			continue
		}
		if skip == 0 {
			return i
		}
		skip--
	}
}

// DrawDrift returns a random clock drift in [-bound, bound], in parts per million. A clock with positive drift runs
// faster than virtual time.
func (e *Env) DrawDrift(bound int64) int64 {
	if bound == 0 {
		return 0
	}
	drifts := [...]int64{0, bound, -bound, bound / 2, -bound / 2}
	return drifts[e.WithStream(choice.Clocks).Choose("clock.rate", len(drifts))]
}
