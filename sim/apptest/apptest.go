// Package apptest tests a program that uses package client. It runs your code and the real client under seeded faults,
// on the simulated clock of testing/synctest, and shrinks a failure to the faults that cause it. README.md has an
// example, the faults and the limits.
package apptest

import (
	"cmp"
	"fmt"
	"runtime/debug"
	"strconv"
	"strings"
	"testing"
	"time"

	"ticketing/sim/tool/gotest"
)

// Options configures [Run].
type Options struct {
	First    uint64        // the first seed
	Seeds    uint64        // how many seeds to run; default 200
	NoPauses bool          // no holder stalls or gets its grant late; for a store without fencing
	Limit    time.Duration // how long the program may run after a fault; default 10 minutes plus 20 leases
}

const seedsDefault = 200

// Run calls program in a subtest for each seed, until one fails. A seed fails if program returns an error, panics,
// outlasts the limit or fails its World. Run also fails if no seed takes a lock. To run one seed, select "seed=N" with
// go test -run.
func Run(t *testing.T, o Options, program func(*World) error) {
	t.Helper()
	if program == nil {
		t.Fatal("apptest: the program is nil")
	}
	if o.Limit < 0 {
		t.Fatalf("apptest: Options.Limit is %v, which is negative", o.Limit)
	}
	// A panic prints only its own goroutine by default, and one that a timer started does not carry the seed's label.
	debug.SetTraceback("all")
	// A context creates its channel on first use. If a run did that, its use in the next run would crash the binary.
	t.Context().Done()

	seed, isSelected := selectedSeed(t)
	if isSelected {
		o.First, o.Seeds = seed, 1
	}

	var total tally
	var lastPassed *uint64
	for i := range cmp.Or(o.Seeds, seedsDefault) {
		s := subject{options: o, seed: o.First + i, program: program, showsAll: isSelected && testing.Verbose()}
		passed := t.Run(fmt.Sprint("seed=", s.seed), func(sub *testing.T) {
			sub.Helper()
			s.t = sub
			total.add(s.test(t, lastPassed))
			lastPassed = &s.seed
		})
		if !passed {
			return
		}
	}
	if total.seeds == 0 { // Every seed was skipped, or left out by go test -run.
		return
	}

	t.Log(total.String())
	// Faults can keep a few seeds from ever getting a lock, so only a run without them can show that none is taken.
	if total.grants == 0 && (subject{t: t, options: o, seed: o.First, program: program}).run(nil).grants == 0 {
		t.Error("no process got a lock before the program returned or called Calm, so nothing was tested\n" +
			"check that your code uses each Process's Client, and look at the errors that it returns")
	}
}

// selectedSeed returns the seed that go test -run selects among t's subtests, if it selects one.
func selectedSeed(t *testing.T) (seed uint64, ok bool) {
	number, ok := strings.CutPrefix(gotest.Selected(t.Name()), "seed=")
	seed, err := strconv.ParseUint(number, 10, 64)
	return seed, ok && err == nil
}

// A subject is a program with one seed, which can run under different lists of faults.
type subject struct {
	t        *testing.T
	options  Options
	seed     uint64
	program  func(*World) error
	showsAll bool // print the whole timeline, even if the seed passes
}

// A result describes one run.
type result struct {
	failure   string // empty if the run passed
	isSkipped bool
	isStuck   bool // the clock stopped, so the run will never end
	injected  []fault
	timeline  timeline
	counts
}

// counts are the events of a run that could have met a fault, which excludes those after Calm.
type counts struct{ grants, expiries, overtaken, calls int }
