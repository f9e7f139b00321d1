// Command worker tests one mutant, either by simulating seeds until one fails or by running the model checker. The
// mutants command builds the worker with the mutants compiled in and runs it as a child process.
//
// The worker takes a JSON-encoded [job.Job] as its argument, prints a JSON-encoded [job.Kill], and exits with status 0.
// If it cannot run the job, it exits with status 1. Any other status means that the worker crashed, either during
// startup or because of state left by earlier seeds. Such a crash cannot be reproduced from a single seed.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"log"
	"os"

	"ticketing/cmd/mutants/internal/job"
	"ticketing/model/rule"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/adapter/wasm"
	"ticketing/sim/tool/explore"
	"ticketing/sim/tool/session"
	"ticketing/sim/tool/sweep"
)

func main() {
	var j job.Job
	if len(os.Args) != 2 || json.Unmarshal([]byte(os.Args[1]), &j) != nil {
		log.Fatal("usage: worker JOB")
	}

	run := sweepSeeds
	if j.Explore {
		run = exploreScope
	}
	kill, err := run(j)
	if errors.Is(err, session.ErrWorker) {
		panic(err)
	}
	if err == nil {
		err = json.NewEncoder(os.Stdout).Encode(kill)
	}
	if err != nil {
		log.Fatal(err)
	}
}

// exploreScope returns the violation that the model checker finds, if any.
func exploreScope(j job.Job) (kill job.Kill, err error) {
	s := session.New(session.Isolate(core.Default, os.Args[1:]...))
	defer s.Close()
	report, err := s.Explore(j.Spec, explore.Options{})
	v := report.Violation
	if v == nil {
		return kill, err
	}

	return job.Kill{
		Property: v.Property, Spec: j.Spec, Steps: v.Step, Broken: v.Rules & j.Checks.Invariants(),
	}, nil
}

func sweepSeeds(j job.Job) (kill job.Kill, err error) {
	client := session.Isolate(core.Default, os.Args[1:]...)
	if j.Guest != "" {
		selector := job.SelectorEnv + "=" + os.Getenv(job.SelectorEnv)
		if client, err = wasm.Load(context.Background(), j.Client, j.Guest, selector); err != nil {
			return kill, err
		}
	}

	count := max(1, j.Count/max(1, client.Cost))
	seeds := sweep.Range{From: j.First, To: j.First + uint64(count)}
	for {
		total, err := sweep.Run(context.Background(), sweep.Options{
			Spec: j.Spec, Seeds: seeds, Workers: 1, Adapter: client, UntilFailure: true,
		})
		if len(total.Findings) == 0 {
			return job.Kill{Seeds: count}, err
		}
		r := &total.Findings[0].Example
		seeds.From += total.Seeds // r.Seed can be outside the range, because confirming a failure runs other seeds.

		if !j.ChecksOnly || r.Verdict != sim.Unknown {
			rules, err := broken(client, r)
			return job.Kill{
				Property: r.Property, Failure: r.ID(), Spec: r.Spec,
				Seed: r.Seed, Seeds: int(seeds.From - j.First), Broken: rules,
			}, err
		}
	}
}

// broken reruns r's seed and returns every invariant the run violates.
func broken(client *adapter.Adapter, r *sim.Result) (rule.Set, error) {
	if r.Crashed() {
		return 0, nil
	}
	s := session.New(client)
	defer s.Close()
	again, err := s.Run(r.Seed, sim.Config{Spec: r.Spec})
	return again.Score.Broken, err
}
