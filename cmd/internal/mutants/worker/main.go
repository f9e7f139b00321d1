// Command worker sweeps a range of seeds until one fails, or model-checks a scope. Package mutants compiles it with
// mutants and runs it.
//
// Its argument is a [mutants.Job] in JSON. It prints a [mutants.Kill] in JSON and exits with status 0. Status 1 means
// that it could not run the job. Any other status is a crash before the first seed.
package main

import (
	"context"
	"encoding/json"
	"log"
	"os"

	"ticketing/checker/invariant"
	"ticketing/client/demux"
	"ticketing/cmd/internal/mutants"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/adapter/wasm"
	"ticketing/sim/explore"
	"ticketing/sim/sweep"
)

func main() {
	var job mutants.Job
	if len(os.Args) != 2 || json.Unmarshal([]byte(os.Args[1]), &job) != nil {
		log.Fatal("usage: worker JOB")
	}

	run := sweepSeeds
	if job.Scope != "" {
		run = exploreScope
	}
	kill, err := run(job)
	if err == nil {
		err = json.NewEncoder(os.Stdout).Encode(kill)
	}
	if err != nil {
		log.Fatal(err)
	}
}

// exploreScope returns the violation that the model checker finds, if any.
func exploreScope(job mutants.Job) (kill mutants.Kill, err error) {
	newCore := func(o demux.Options) (demux.Core, error) { return demux.New(o) }
	report, err := explore.Run(job.Scope, explore.Options{Core: newCore, Only: job.Only})
	v := report.Violation
	if v == nil {
		return kill, err
	}

	return mutants.Kill{
		Property: v.Property, Spec: sim.Spec{Scenario: job.Scope}, Steps: v.Step, Broken: invariant.SetOf(v.Property),
	}, nil
}

func sweepSeeds(job mutants.Job) (kill mutants.Kill, err error) {
	client := sweep.Isolate(core.Default, os.Args[1:]...)
	if job.Guest != "" {
		selector := mutants.SelectorEnv + "=" + os.Getenv(mutants.SelectorEnv)
		if client, err = wasm.Load(context.Background(), job.Client, job.Guest, selector); err != nil {
			return kill, err
		}
	}

	spec := sim.Spec{Scenario: job.Scenario, Checks: job.Checks}
	count := max(1, job.Count/max(1, client.Cost))
	seeds := sweep.Range{From: job.First, To: job.First + uint64(count)}
	for {
		r, err := sweep.FirstFailure(client, spec, seeds)
		if r == nil {
			return mutants.Kill{Seeds: count}, err
		}
		seeds.From = r.Seed + 1

		// A run that reaches a limit fails a sweep, but none of the selected checks has objected to it.
		if job.Checks == 0 || r.Verdict != sim.Unknown {
			return mutants.Kill{
				Property: r.Property, Signature: r.Signature(), Spec: r.Spec,
				Seed: r.Seed, Seeds: int(seeds.From - job.First), Broken: broken(client, r),
			}, nil
		}
	}
}

// broken repeats the run of r, and returns all invariants that report the mutant.
func broken(client *adapter.Adapter, r *sim.Result) (none invariant.Set) {
	if sweep.Crashed(r) {
		return none
	}
	session := sweep.NewSession(client)
	defer session.Close()
	again, _ := session.Run(r.Seed, r.Spec.Apply(sim.Config{})) // The scenario has run before.
	return again.Score.Broken
}
