// Command worker sweeps a range of seeds until one fails. Package mutants compiles it with mutants and runs it.
//
// It prints the first failure as a JSON [mutants.Kill], or nothing if all seeds pass, and exits with status 0. Status 1
// means that it could not run the sweep. Any other status is a crash.
package main

import (
	"encoding/json"
	"flag"
	"log"
	"os"
	"time"

	"ticketing/cmd/internal/mutants"
	"ticketing/sim"
	"ticketing/sim/sweep"
)

func main() {
	first := flag.Uint64("first", 0, "first seed")
	count := flag.Int("count", 1, "number of seeds")
	scenario := flag.String("scenario", "", "scenario to sweep (default mix)")
	flag.Parse()

	sweep.StepCPU = 3 * time.Second // bounds the cost of a mutant that hangs
	session := sweep.NewSession(func() *sim.Runner { return sim.NewRunner(nil) })
	rerun := sweep.NewSession(func() *sim.Runner { return sim.NewRunner(nil) })
	for i := range *count {
		seed := *first + uint64(i)
		r, err := session.Run(seed, sim.Config{Scenario: *scenario})
		if err != nil {
			log.Fatal(err)
		}
		if sweep.RunsTwice(seed) {
			r = rerun.CheckDeterminism(r)
		}

		if sweep.Fails(&r) {
			kill := mutants.Kill{Property: r.Property, Scenario: r.Scenario, Seed: seed, Seeds: i + 1}
			if err := json.NewEncoder(os.Stdout).Encode(kill); err != nil {
				log.Fatal(err)
			}
			return
		}
	}
}
