// Command worker sweeps a range of seeds until one fails. Package mutants compiles it with mutants and runs it.
//
// Its argument is a [mutants.Job] in JSON. It prints a [mutants.Kill] in JSON and exits with status 0. Status 1 means
// that it could not run the sweep. Any other status is a crash.
package main

import (
	"context"
	"encoding/json"
	"log"
	"os"
	"time"

	"ticketing/cmd/internal/mutants"
	"ticketing/sim"
	"ticketing/sim/adapter/core"
	"ticketing/sim/adapter/wasm"
	"ticketing/sim/sweep"
)

func main() {
	var job mutants.Job
	if len(os.Args) != 2 || json.Unmarshal([]byte(os.Args[1]), &job) != nil {
		log.Fatal("usage: worker JOB")
	}

	sweep.StepCPU = 3 * time.Second // bounds the cost of a mutant that hangs
	kill, err := run(job)
	if err == nil {
		err = json.NewEncoder(os.Stdout).Encode(kill)
	}
	if err != nil {
		log.Fatal(err)
	}
}

func run(job mutants.Job) (kill mutants.Kill, err error) {
	client := core.Default
	if job.Guest != "" {
		selector := mutants.SelectorEnv + "=" + os.Getenv(mutants.SelectorEnv)
		if client, err = wasm.Load(context.Background(), job.Client, job.Guest, selector); err != nil {
			return kill, err
		}
	}

	session := sweep.NewSession(client)
	rerun := sweep.NewSession(client)
	// With a selection of checks, a failing run continues, to show all invariants that report the mutant.
	config := sim.Config{Scenario: job.Scenario, Checks: job.Checks, FailFast: job.Checks == 0}
	count := max(1, job.Count/max(1, client.Cost))
	for i := range count {
		seed := job.First + uint64(i)
		r, err := session.Run(seed, config)
		if err != nil {
			return kill, err
		}
		if sweep.RunsTwice(seed) || sweep.Fails(&r) {
			r = rerun.CheckDeterminism(r)
		}

		// A run that reaches a limit fails a sweep, but none of the selected checks has objected to it.
		if sweep.Fails(&r) && (job.Checks == 0 || r.Verdict != sim.Unknown) {
			return mutants.Kill{
				Property: r.Property, Signature: r.Signature(), Spec: r.Spec,
				Seed: seed, Seeds: i + 1, Broken: r.Score.Broken,
			}, nil
		}
	}
	return mutants.Kill{Seeds: count}, nil
}
