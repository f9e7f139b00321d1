package scenario

import (
	"time"

	"ticketing/client/demux"
	"ticketing/model/fault"
	"ticketing/model/wire03"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/spec"
)

const ms = time.Millisecond

// millisMax is the longest wait or lease, in milliseconds.
const millisMax = wire03.MaxSeconds * 1000

func window(lo, hi time.Duration) cluster.Window {
	return cluster.Window{Min: lo, Max: hi}
}

// A builder holds the parameters of one simulation while they are being drawn.
type builder struct {
	cluster.Params
	Core  demux.Options // becomes Params.Tuning
	src   choice.Source
	given spec.Spec

	adapter *adapter.Adapter // of the client under test

	keys    int // becomes Params.Keys, with keyName
	keyName func(i int) string
	breaks  fault.Fault // see Scenario.Breaks
	density uint16      // the probability that a run enables a fault
	extreme bool        // the run has boundary values
	long    bool        // the run is one of the few that take most of a sweep's time
	shipped bool        // the client gets its default options, whatever has been drawn; see useDefaultOptions
	crowded bool        // the run keeps its hundreds of callers although its client is slow; see crowd
	patient bool        // every wait is long, and has to stay so whatever time costs the client; see patientCallers

	exactKeys bool // every client can take the keys as they are
}

// isSlow reports whether the client is a guest or a driver, whose runs take far longer than the core's.
func (p *builder) isSlow() bool { return p.adapter.Cost > 1 || p.adapter.Traits(&p.Core).Sockets }

func (p *builder) choose(name string, n int) int { return p.chooseRarely(name, n, 0) }

// chooseRarely draws a number in [0, n) that is not zero with the given probability; see [choice.Label].
func (p *builder) chooseRarely(name string, n int, prob uint16) int {
	return p.src.Choose(choice.Label{Stream: choice.Scenario, Name: name, Probability: prob}, n)
}

// rarely returns true in one run out of n. It guards features that are expensive or would mask other behavior.
func (p *builder) rarely(name string, n uint16) bool {
	return p.chooseRarely(name, 2, choice.ProbOne/n) == 1
}

// oneOf draws one of the options uniformly; repeating an option gives it more weight. Shrinking prefers the first.
func oneOf[T any](p *builder, name string, options ...T) T {
	return options[p.choose(name, len(options))]
}

// A quantity is a size, a limit or a time.
type quantity interface{ ~int | ~uint32 | ~int64 }

// rung returns value i of the ladder lo, 1.5 lo, 2 lo, 3 lo, 4 lo, 6 lo and so on, rounded down.
func rung[T quantity](lo T, i int) T { return lo << (i / 2) * T(2+i%2) / 2 }

// rungs returns the number of values on the ladder from lo to hi.
func rungs[T quantity](lo, hi T) (n int) {
	for rung(lo, n) <= hi {
		n++
	}
	return n
}

// logUniform draws a value from lo to hi, so that every doubling is equally likely. Shrinking prefers lo.
func logUniform[T quantity](p *builder, name string, lo, hi T) T {
	return rung(lo, p.choose(name, rungs(lo, hi)))
}

// vary redraws a value log-uniformly in half of all runs. Shrinking prefers to leave it alone.
func vary[T quantity](p *builder, name string, value *T, lo, hi T) {
	if i := p.chooseRarely(name, 1+rungs(lo, hi), choice.ProbOne/2); i > 0 {
		*value = rung(lo, i-1)
	}
}
