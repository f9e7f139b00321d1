package main

import (
	"fmt"

	"ticketing/model/fault"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/explore"
)

type listCmd struct {
	What  string `arg:"" name:"scenarios|faults|rules|scopes" enum:"scenarios,faults,rules,scopes" help:"What to list."`
	Names bool   `help:"Print only the names, one per line, for scripts."`
}

const faultsHelp = `
--faults takes a list of these names, or of unique prefixes such as "reorder":
  drop=0.2   on in every run; the rate is the probability of the event above, from 0 to 1
  drop       on in every run; the seed draws a rate of 0.05, 0.2 or 0.5
  drop=0     never injected
  others=0   inject nothing but the list, not even minor faults such as bad handshakes
The seed draws whatever is not given. Where a line offers alternatives, it picks one for the run.

Faults come in bursts, typically of a few seconds, with healthy periods between them in which the client has
to recover. The rates apply within a burst; only replies are reordered at any time. A burst has up to 30
turns.

The summary counts what was injected, not what follows from it: a crash also changes the leader, and a queued
acquire is overtaken anyway. In the seeds of the self-test a faulty server breaks an assumption, unless
others=0 is given. Even without faults, calls can fail: callers have deadlines, and a seed may draw small
limits and short timeouts.
`

// Run implements "ticketsim list".
func (c *listCmd) Run(t *tool) error {
	c.items(func(name, about string) {
		if c.Names {
			fmt.Fprintln(t.out, name)
		} else {
			fmt.Fprint(t.out, trace.Wrap(fmt.Sprintf("%-20s  %s", name, about), 22))
		}
	})
	if c.What == "faults" && !c.Names {
		fmt.Fprint(t.out, faultsHelp)
	}
	return nil
}

// items calls item for each thing to list.
func (c *listCmd) items(item func(name, about string)) {
	switch c.What {
	case "scenarios":
		for name, about := range sim.Scenarios {
			item(name, about)
		}
	case "faults":
		for g := range fault.Group(fault.NumGroups) {
			item(g.String(), g.About())
		}
	case "rules":
		for _, r := range rule.Invariants {
			item(r.ID, r.Text)
		}
	case "scopes":
		for _, name := range explore.Scopes() {
			about := explore.About(name)
			if explore.IsLarge(name) {
				about += " (large)"
			}
			item(name, about)
		}
	}
}
