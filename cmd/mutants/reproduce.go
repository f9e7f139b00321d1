package main

import (
	"context"
	"fmt"
	"strings"

	"ticketing/cmd/mutants/internal/job"
	"ticketing/sim"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/report"
)

// guestEnv is the environment variable that passes the WebAssembly binary's path to guestLoader.
const guestEnv = "TICKETING_MUTANT_GUEST"

// guestLoader is the template for an extra source file that we compile into ticketsim. The file makes ticketsim load
// the mutated WebAssembly client instead of building an unmutated one. The only format argument is the module path.
const guestLoader = `package main

import (
	"context"
	"os"

	"%[1]s/sim/adapter"
	"%[1]s/sim/adapter/wasm"
)

func init() {
	buildGuest = func(ctx context.Context, pkg string) (*adapter.Adapter, error) {
		const selector = "` + job.SelectorEnv + `"
		return wasm.Load(ctx, pkg, os.Getenv("` + guestEnv + `"), selector+"="+os.Getenv(selector))
	}
}
`

// commandOf returns the command that a sweep prints for the run that killed a mutant.
func commandOf(k job.Kill) string {
	return report.ResultCommand(&sim.Result{Seed: k.Seed, Spec: k.Spec, Property: k.Property})
}

// reproduce runs the command printed by a failed sweep and checks that the same failure occurs in a new process. We
// replace "go run PACKAGE" in the command with a mutated binary, and add --record to capture the result.
func (p *program) reproduce(ctx context.Context, id int, k job.Kill) error {
	binary := p.file("ticketsim")
	err := p.once(binary, func() error { return p.goBuild(ctx, "build", "-o", binary, "./cmd/ticketsim") })
	if err != nil {
		return err
	}

	printed := commandOf(k)
	record := p.file(fmt.Sprintf("%d-%d.replay", id, k.Seed))
	c := p.command(ctx, id, binary, append(strings.Fields(printed)[3:], "--record", record)...)
	c.Env = append(c.Env, "GOMAXPROCS=1", guestEnv+"="+p.guestFile(k.ClientName()))
	out, exit := c.CombinedOutput()
	if exit == nil {
		return fmt.Errorf("the sweep found %s, but %q passed", k.Failure, printed)
	}

	f, err := replay.Load(record)
	if err != nil {
		return fmt.Errorf("%q recorded no failure: %w: %.300s", printed, exit, out)
	}
	if f.ID() != k.Failure || f.Verdict == sim.Violation && c.ProcessState.ExitCode() != 1 {
		return fmt.Errorf("the sweep found %s, but %q found %s: %w", k.Failure, printed, f.ID(), exit)
	}
	return nil
}
