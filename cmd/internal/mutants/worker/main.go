// Command worker searches for a world that fails. Package mutants builds it with planted bugs and starts it.
//
//	worker SEED WORLDS [SCENARIO]
//
// It does what a sweep of the scenario does with the seeds from SEED on. Without SCENARIO, that is the default sweep.
// It prints the number of worlds up to the first that fails, its seed, its scenario, the violated property, and the
// rule that its page names, or -. If all worlds pass it prints nothing.
package main

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"time"

	"ticketing/sim"
	"ticketing/sim/sweep"
)

func main() {
	args := append(os.Args[1:], "", "", "")
	seed, err := strconv.ParseUint(args[0], 10, 64)
	worlds, err2 := strconv.ParseUint(args[1], 10, 64)
	if err != nil || err2 != nil {
		fmt.Fprintf(os.Stderr, "worker: want SEED WORLDS [SCENARIO], not %q\n", os.Args[1:])
		os.Exit(1) // a crash has another status
	}
	sweep.StepCPU = 3 * time.Second // a client that does not return costs no more
	first, second := sweep.NewSession(sim.NewRunner), sweep.NewSession(sim.NewRunner)
	for n := range worlds {
		r, err := first.Run(seed+n, sim.Config{Scenario: args[2], FastHistory: true})
		if err != nil {
			fmt.Fprintln(os.Stderr, "worker:", err)
			os.Exit(1)
		}
		if sweep.RunsTwice(seed + n) {
			r = second.CheckDeterminism(r)
		}
		if sweep.Fails(&r) {
			fmt.Println(n+1, r.Seed, cmp.Or(r.Scenario, sim.Mix), r.Property, cmp.Or(first.BrokenRule(&r), "-"))
			return
		}
	}
}
