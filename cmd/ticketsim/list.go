package main

import (
	"fmt"
	"strings"

	"ticketing/model/fault"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/property"
	"ticketing/sim/tool/explore"
)

type listCmd struct {
	What  string `arg:"" name:"scenarios|faults|rules|scopes" enum:"scenarios,faults,rules,scopes" help:"What to list."`
	Names bool   `help:"Print only the names, one per line, for scripts."`
}

const faultsHelp = `
--faults takes a list of these names. A unique prefix, such as "reorder", can stand for a group:
  drop=0.2   on in every run; the rate is the probability at each opportunity, from 0 to 1
  drop       on in every run; the seed draws a rate of 0.05, 0.2 or 0.5
  drop=0     never injected
  others=0   inject nothing but the list, and the faults that those in it come with
The seed draws whatever is not given. A rate for one fault replaces that of its group. Naming a variant turns
off those of its family that are not named, and the family gets the highest of their rates. A fault is off
for a client that lacks what it needs.

Faults come in bursts, typically of a few seconds, with healthy periods between them in which the client has
to recover. The nemesis takes up to 30 turns in a burst.

Of the first four groups, the summary of a sweep counts the effects, as the trace shows them:
  reordered replies   a client read them while an earlier request on the connection was unanswered;
                      that also happens without a fault, when an acquire waits in a queue
  lost messages       acquires and releases that no node read, and their results that no client read
  leader changes      elections that another node won
  expired leases      grants that ended without a release
Of the other groups, it counts what was injected. "Other faults" are those of no group.

Even without faults, calls can fail: a seed may draw small limits and short timeouts.
`

// Run implements "ticketsim list".
func (c *listCmd) Run(t *tool) error {
	width := 20
	c.items(func(name, _ string) { width = max(width, len(name)) })
	c.items(func(name, about string) {
		if c.Names {
			fmt.Fprintln(t.out, name)
		} else {
			fmt.Fprint(t.out, trace.Wrap(fmt.Sprintf("%-*s  %s", width, name, about), width+2))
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
		for g := range fault.Groups {
			item(g.String(), aboutGroup(g))
		}
		for f := range fault.All {
			item(f.String(), aboutFault(f))
		}
	case "rules":
		for _, r := range rule.Invariants {
			p, _ := property.Find(r.ID)
			item(r.ID, p.Statement)
		}
	case "scopes":
		for _, name := range explore.Scopes() {
			about := explore.About(name)
			if explore.IsLarge(name) {
				about += " (large)"
			}
			item(name, about+" Goal: "+explore.Goal(name)+".")
		}
	}
}

// aboutGroup says what a rate for g applies to.
func aboutGroup(g fault.Group) string {
	var ways, secondary []string
	for _, f := range g.Ways() {
		ways = append(ways, f.String())
	}
	for f := range fault.All {
		if f.In(g) && f.Row().Secondary {
			secondary = append(secondary, f.String())
		}
	}

	about := "A group. Its rate goes to " + strings.Join(ways, " or ") + "."
	if secondary != nil {
		about += " A rate of 0 also turns off " + strings.Join(secondary, ", ") + "."
	}
	return about
}

// aboutFault puts the row of f into words.
func aboutFault(f fault.Fault) string {
	row := f.Row()
	about := "Per " + string(row.Per)
	switch {
	case row.Family != fault.None:
		about = "A variant of " + row.Family.String()
	case row.Per == fault.Run:
		about = "For the whole run, at any rate but 0"
	case row.When != fault.InBursts:
		about += ", also between bursts"
	}
	about += ": " + row.Text + "."

	if f.IsFamily() {
		about += " A trace names the variant."
	}
	if row.After != fault.None {
		about += fmt.Sprintf(" Comes with %v.", row.After)
	}
	if row.Nodes > 0 {
		about += fmt.Sprintf(" Needs %d nodes.", row.Nodes)
	}
	if row.Needs != "" {
		about += fmt.Sprintf(" Needs %s.", row.Needs)
	}
	if row.Breaks != "" {
		about += fmt.Sprintf(" Breaks %s, and strikes only in the scenario of its name.", row.Breaks)
	}
	return about
}
