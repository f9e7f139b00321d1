package main

import (
	"fmt"
	"strings"

	"ticketing/client/demux"
	"ticketing/model/fault"
	"ticketing/model/rule"
	"ticketing/sim"
	"ticketing/sim/spec"
	"ticketing/sim/tool/display"
	"ticketing/sim/tool/explore"
)

type listCmd struct {
	What  string `arg:"" name:"what" enum:"scenarios,faults,options,rules,scopes" help:"One of ${enum}."`
	Names bool   `help:"Print only the names, one per line, for scripts."`
}

const faultsHelp = `
--faults takes a list of these names. A name with a dot is one fault, as traces
show it. A name without a dot is a group of faults, and can be shortened to a
unique prefix: "reorder" stands for reordered-reply.
  drop=0.2   on in every run; the rate is the probability at each opportunity
  drop       on in every run; the seed draws a rate of 0.05, 0.2 or 0.5
  drop=0     never injected
  others=0   inject only the listed faults and any faults they imply
Unlisted faults vary by seed. A fault's own rate overrides its group's rate.
Listing variants of a fault disables its other variants, and the fault uses the
highest of the listed rates. Faults that do not apply to the client are
disabled.

Faults come in bursts, typically a few seconds long, separated by healthy
periods in which the client must recover. The nemesis, which crashes, pauses and
partitions processes, takes up to 30 turns per burst.

For the first four groups, the sweep summary counts the effects in the trace:
  reordered replies   replies read while an earlier request on the connection
                      was still unanswered; this also happens without a fault,
                      when an acquire waits in a queue
  lost messages       acquires and releases that no node read, and replies to
                      them that no client read
  leader changes      elections won by a different node
  expired leases      grants that ended without a release
For the remaining groups, it counts injected faults. "Other faults" do not
belong to any group.

Even without faults, calls can fail: a seed may draw small limits and short
timeouts.
`

const optionsHelp = `
--options takes a list of these names with values, such as Grace=3s,MaxHeld=64.
Unlisted options vary by seed, unless the list includes others=default.
'go doc ./client Options' explains those that a program can set, and
'go doc ./client/demux Options' the rest.
`

// footers follow the lists that a flag selects from.
var footers = map[string]string{"faults": faultsHelp, "options": optionsHelp}

// headings introduce the parts of "list rules". Each is keyed by the rule that it precedes.
var headings = map[string]string{
	rule.Invariants[0].ID:                "The contract for all clients (client/PROTOCOL.md):\n",
	rule.Invariants[rule.NumContract].ID: "\nThe policy of our core (client/POLICY.md):\n",
}

// Run implements "ticketsim list".
func (c *listCmd) Run(t *tool) error {
	width := 20
	c.items(func(name, _ string) { width = max(width, len(name)) })
	c.items(func(name, about string) {
		if c.Names {
			fmt.Fprintln(t.out, name)
			return
		}
		if c.What == "rules" {
			fmt.Fprint(t.out, headings[name])
		}
		fmt.Fprint(t.out, display.Wrap(fmt.Sprintf("%-*s  %s", width, name, about), width+2))
	})
	if !c.Names {
		fmt.Fprint(t.out, footers[c.What])
	}
	return nil
}

// items calls item with the name and description of each entry in the requested list.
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
	case "options":
		for _, option := range spec.ListOptions(demux.Options{}) {
			name, value, _ := strings.Cut(option, "=")
			item(name, "default "+value)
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
			item(name, about+" Goal: "+explore.Goal(name)+".")
		}
	}
}

// aboutGroup describes a fault group by listing the faults that its rate applies to.
func aboutGroup(g fault.Group) string {
	var ways, secondary []string
	for _, f := range g.PrimaryFaults() {
		ways = append(ways, f.String())
	}
	for f := range fault.All {
		if f.In(g) && f.Row().Secondary {
			secondary = append(secondary, f.String())
		}
	}

	about := "A group. Its rate applies to " + strings.Join(ways, " or ") + "."
	if secondary != nil {
		about += " A rate of 0 also turns off " + strings.Join(secondary, ", ") + "."
	}
	return about
}

// aboutFault builds a description of f from its row in the fault table.
func aboutFault(f fault.Fault) string {
	row := f.Row()
	about := "Per " + string(row.Per)
	switch {
	case row.Family != fault.None:
		about = "A variant of " + row.Family.String()
	case row.Per == fault.Run:
		about = "For the whole run, at any nonzero rate"
	case row.When != fault.InBursts:
		about += ", also between bursts"
	}
	about += ": " + row.Text + "."

	if row.Group != fault.NoGroup {
		about += fmt.Sprintf(" In the group %v.", row.Group)
	}
	if f.IsFamily() {
		about += " The trace shows which variant was injected."
	}
	if row.After != fault.None {
		about += fmt.Sprintf(" Implies %v.", row.After)
	}
	if row.Nodes > 0 {
		about += fmt.Sprintf(" Needs %d nodes.", row.Nodes)
	}
	if row.Needs != "" {
		about += fmt.Sprintf(" Needs %s.", row.Needs)
	}
	if row.Breaks != "" {
		about += fmt.Sprintf(" Breaks %s; injected only in the scenario of the same name.", row.Breaks)
	}
	return about
}
