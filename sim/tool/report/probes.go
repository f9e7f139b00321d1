package report

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"ticketing/sim/spec"
	"ticketing/sim/summary"
	"ticketing/sim/tool/display"
	"ticketing/sim/tool/sweep"
)

// ProbesText lists every coverage probe with its hit count and the shortest run that hit it. The last line is a command
// that shows such a run.
func ProbesText(t *sweep.Total) string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(t.Probes)) {
		fmt.Fprintf(&b, "%15s  ", display.FormatNumber(t.Probes[name]))
		if e, ok := t.ProbeRuns[name]; ok {
			fmt.Fprintf(&b, "%-40s  %s\n", name, exampleText(e))
		} else {
			fmt.Fprintln(&b, name)
		}
	}
	fmt.Fprintf(&b, "to see a run: %s\n", probeCommand(t, "SEED"))
	return b.String()
}

func exampleText(e summary.Example) string {
	text := fmt.Sprintf("seed %d, %s", e.Seed, display.Plural(e.Steps, "step"))
	if e.Failed {
		text += ", fails"
	}
	return text
}

// probeCommand returns the command that prints every event of one of t's seeds.
func probeCommand(t *sweep.Total, seed string) string {
	s := t.Spec
	if s.Scenario == spec.Mix {
		s.Scenario = ""
	}
	return specCommand([]string{"run", seed}, s, append(KnownFlag(t.Known), "--trace")...)
}

// A probeRun is the page's description of the shortest run that hit a probe.
type probeRun struct {
	Text    string `json:"text"`
	Command string `json:"command"`

	example summary.Example
}

// probeRuns returns the shortest run for each probe that any of the sweeps hit.
func probeRuns(totals []*Total) map[string]probeRun {
	runs := map[string]probeRun{}
	for _, t := range totals {
		for name, e := range t.ProbeRuns {
			if best, ok := runs[name]; !ok || e.Better(best.example) {
				runs[name] = probeRun{exampleText(e), probeCommand(&t.Total, fmt.Sprint(e.Seed)), e}
			}
		}
	}
	return runs
}
