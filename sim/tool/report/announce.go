package report

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"ticketing/sim/tool/display"
	"ticketing/sim/tool/sweep"
)

// An Announcer logs each new finding immediately, so that it can be reproduced even if the sweep is killed:
//
//	found ID in seed 7: go run ./cmd/ticketsim run 7
//
// The message names one of the first seeds that hit the failure. The final report may pick a seed with a simpler run.
//
// An Announcer ignores write errors and is not safe for concurrent use.
type Announcer struct {
	Out io.Writer

	// Command, if not nil, returns the reproduction command to print instead of the default ticketsim command. When a
	// known violation occurs too often, knownID identifies it. For all other announcements, knownID is empty.
	Command func(seed uint64, knownID string) string

	announced []string // the IDs that were announced with a seed
}

// Update announces any new findings in a sweep's running totals. It also announces known violations that are occurring
// much more often than expected. Call it from [sweep.Options.Progress].
func (a *Announcer) Update(total *sweep.Total) {
	a.Findings(total.Findings)
	for _, id := range total.ViolationIDs() {
		if slices.Contains(a.announced, id) || !total.TooFrequent(id) {
			continue
		}
		o := total.Violations[id]
		share, _ := total.Known.Percentage(id)
		where := fmt.Sprintf("%s of %s so far, over three times the expected %v",
			display.FormatNumber(o.Runs), display.Plural(total.Seeds, "seed"), share)
		command := violationCommand(total, id)
		if a.Command != nil {
			command = a.Command(o.FirstSeed, id)
		}
		a.Found(id, where, command)
		a.announced = append(a.announced, id)
	}
}

// Findings announces each failing finding that has not been announced yet.
func (a *Announcer) Findings(findings []sweep.Finding) {
	for _, f := range findings {
		if slices.Contains(a.announced, f.ID) || !f.Fails() || f.IsLimit() {
			continue
		}
		// A finding that comes only from a replay file is not added to a.announced. The file may get deleted, so we
		// announce the finding again if a seed hits it.
		where := "a replay file"
		if f.Runs > 0 {
			where = fmt.Sprint("seed ", f.Example.Seed)
			a.announced = append(a.announced, f.ID)
			// Make findingCommand return the seed's plain command, without a replay file or --shrink.
			f.ReplayFile, f.Shrunk = "", false
		}
		command := findingCommand(&f)
		if a.Command != nil && command != "" {
			command = a.Command(f.Example.Seed, "")
		}
		a.Found(f.ID, where, command)
		if f.SeedOnly {
			fmt.Fprintln(a.Out, "   ", seedOnlyNote)
		}
	}
}

// Found announces one failure. The command is empty if nothing reproduces the failure.
func (a *Announcer) Found(id, where, command string) {
	const noCommand = "no seed or replay file reproduces this by itself"
	fmt.Fprintf(a.Out, "found %s in %s: %s\n", id, where, cmp.Or(command, noCommand))
}
