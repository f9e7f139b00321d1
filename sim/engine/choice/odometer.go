package choice

import "fmt"

// maxOdometerDraws is the maximum number of draws in one run. A run that exceeds it is probably in an infinite loop.
const maxOdometerDraws = 1 << 16

// Odometer is a [Source] that enumerates every sequence of draws, one sequence per run:
//
//	var o Odometer
//	for o.Next() {
//		run(&o)
//	}
//
// Sequences are generated in lexicographic order, starting with all zeros. The code under test must be deterministic:
// its next draw may depend only on the values drawn so far. Probabilities are ignored. The zero value is ready to use.
type Odometer struct {
	draws   []Draw
	next    int
	started bool
}

// Next starts the next run. After the last run it resets o and returns false.
func (o *Odometer) Next() bool {
	if !o.started {
		o.started = true
		return true
	}

	o.draws = o.draws[:o.next]
	o.next = 0
	for i := len(o.draws) - 1; i >= 0; i-- {
		if o.draws[i].Value+1 < o.draws[i].N {
			o.draws[i].Value++
			o.draws = o.draws[:i+1]
			return true
		}
	}
	o.Reset()
	return false
}

// Reset restarts the enumeration.
func (o *Odometer) Reset() { *o = Odometer{draws: o.draws[:0]} }

// Draws returns the draws made so far in the current run. The slice is valid until the next call to Next.
func (o *Odometer) Draws() []Draw { return o.draws[:o.next] }

// Choose implements [Source]. It panics if the caller is nondeterministic or makes more than 65,536 draws in a run.
func (o *Odometer) Choose(label Label, n int) int {
	if n <= 1 {
		checkCount(n)
		return 0
	}
	if o.next == len(o.draws) {
		if o.next == maxOdometerDraws {
			panic("choice: too many draws in one run")
		}
		o.draws = append(o.draws, Draw{Name: label.Name, N: n})
	}

	d := o.draws[o.next]
	if d.Name != label.Name || d.N != n {
		panic(fmt.Sprintf("choice: nondeterministic run: draw %d was %s of %d and is now %s of %d",
			o.next, d.Name, d.N, label.Name, n))
	}
	o.next++
	return d.Value
}
