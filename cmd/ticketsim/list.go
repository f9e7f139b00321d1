package main

import (
	"fmt"
	"strings"

	"ticketing/sim"
	"ticketing/sim/explore"
)

type listCmd struct {
	What string `arg:"" name:"scenarios|scopes" enum:"scenarios,scopes" help:"Scenarios to sweep or scopes to explore."`
}

// Run implements "ticketsim list". Scripts rely on the format: one name per line.
func (c *listCmd) Run(t *tool) error {
	if c.What == "scenarios" {
		fmt.Fprintln(t.out, strings.Join(sim.Scenarios(), "\n"))
		return nil
	}
	for _, s := range explore.Scopes() {
		fmt.Fprintln(t.out, s)
	}
	return nil
}
