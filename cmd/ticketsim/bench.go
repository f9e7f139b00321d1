package main

import (
	"errors"
	"fmt"
	"strings"

	"ticketing/sim"
	"ticketing/sim/tool/bench"
	"ticketing/sim/tool/display"
	"ticketing/sim/tool/exit"
	"ticketing/sim/tool/report"
	"ticketing/sim/tool/session"
)

type benchCmd struct {
	clientFlags
	Options []string `sep:"none" placeholder:"LIST" help:"Options for the built-in client, such as Grace=3s,MaxHeld=64."`
	Jobs    jobsFlag `placeholder:"N" help:"Run N parallel simulations (default: one per CPU)."`
	JSON    bool     `name:"json" help:"Print the result as one JSON object."`

	deploymentFlags `group:"deployment"`
}

const benchLegend = `
  no lock     acquires that did not get the lock, including timeouts
  unanswered  acquires and releases that ended without a reply from the server
  hung        acquires and releases that never returned
  expired     locks that expired instead of being released
  pause       longest time without a grant to any caller, averaged over the runs
  dials       dials by all clients, averaged over the runs
`

// Run implements "ticketsim bench".
func (c *benchCmd) Run(t *tool) error {
	flags := specFlags{clientFlags: c.clientFlags, Options: c.Options, deploymentFlags: c.deploymentFlags}
	spec, err := flags.spec()
	if err != nil {
		return err
	}
	if err := flags.checkApplicable(t, spec); err != nil {
		return err
	}
	client, err := t.client(spec, c.clientFlags)
	if err != nil {
		return err
	}

	p := t.begin(work{unit: "runs"})
	rows, err := bench.Run(t.ctx, bench.Options{
		Adapter: session.Debuggable(client), Spec: spec, Workers: c.Jobs.workers(), Progress: p.track,
	})
	p.end()
	if err != nil {
		return benchError(err)
	}

	settings := spec
	settings.Scenario, settings.Client, settings.Driver = "", "", ""
	if c.JSON {
		t.encode(struct {
			sim.Spec
			Scenario string      `json:"scenario,omitempty"` // hides the Spec's, because each row has its own
			Client   string      `json:"client"`
			Rows     []bench.Row `json:"rows"`
		}{Spec: settings, Client: spec.ClientName(), Rows: rows})
		return nil
	}
	name := spec.ClientName()
	for _, s := range settings.Settings() {
		name += ", " + s.Name + " " + s.Value
	}
	fmt.Fprint(t.out, t.headline(
		fmt.Sprintf("client %s, seeds 0..%d of each outage, in simulated time:", name, rows[0].Runs)))
	_ = bench.WriteTable(t.out, rows) // Write errors surface when run flushes the output.
	fmt.Fprint(t.out, benchLegend)
	printBrokenRules(t, rows)

	worst := &rows[0]
	for i := range rows {
		if rows[i].NoLockPercent() > worst.NoLockPercent() {
			worst = &rows[i]
		}
	}
	spec.Scenario = worst.Outage
	fmt.Fprintln(t.out, "\n'ticketsim list scenarios' describes the outages. To plot one run:")
	fmt.Fprintln(t.out, report.SeedCommand(0, spec), "--html page.html")
	return nil
}

func printBrokenRules(t *tool, rows []bench.Row) {
	heading := "\nThe client broke rules in these outages, which may skew its metrics.\nRun a sweep for details.\n"
	for _, r := range rows {
		if len(r.Broken) > 0 {
			fmt.Fprint(t.out, heading, display.Wrap("  "+r.Outage+": "+strings.Join(r.Broken, ", "), 4))
			heading = ""
		}
	}
}

// benchError attaches the appropriate exit status to an error from [bench.Run].
func benchError(err error) error {
	if errors.Is(err, session.ErrWorker) {
		return exit.With(exit.Internal, "%v", err)
	}
	failed, ok := errors.AsType[*bench.RunError](err)
	if !ok {
		return err
	}
	if err := session.Untestable(&failed.Result); err != nil {
		return err
	}
	return exit.WithVerdict(failed.Result.Verdict, fmt.Sprintf("%v; see: %s", err, report.ResultCommand(&failed.Result)))
}
