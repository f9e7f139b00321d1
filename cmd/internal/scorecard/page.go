package main

import (
	"bytes"
	"cmp"
	_ "embed"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"text/template"

	"github.com/rogpeppe/go-internal/diff"

	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/sim/spec"
	"ticketing/sim/summary"
)

//go:embed page.md.tmpl
var pageText string

var pageTemplate = template.Must(template.New("page").Parse(pageText))

// render returns the scorecard as Markdown. It uses clients[0] as the baseline for comparisons.
func render(drivers []*driver, clients []benchmark) ([]byte, error) {
	var b bytes.Buffer
	err := pageTemplate.Execute(&b, map[string]any{
		"Drivers": drivers, "Defects": groupDefects(drivers), "Rules": rule.Contract, "Seeds": seeds,
		"Clients": clients, "Core": clients[0], "Others": clients[1:],
	})
	return b.Bytes(), err
}

// groupDefects groups the drivers' defects by name, in the order in which the names first occur.
func groupDefects(drivers []*driver) (groups [][]defect) {
	for _, d := range drivers {
		for _, x := range d.Defects {
			i := slices.IndexFunc(groups, func(group []defect) bool { return group[0].Name == x.Name })
			if i < 0 {
				groups = append(groups, []defect{x})
			} else {
				groups[i] = append(groups[i], x)
			}
		}
	}
	return groups
}

// smallPrint matches the seed counts, which vary with almost any change to the simulator.
var smallPrint = regexp.MustCompile(` <sub>[^<]*</sub>`)

// oneSeed matches a verdict based on a single seed. Such verdicts can flip between versions of a language runtime.
var oneSeed = regexp.MustCompile(`<sub>1( of \d+)?</sub>`)

// availability matches the Availability section, whose metrics vary with almost any change to the simulator.
var availability = regexp.MustCompile(`(?s)\n## Availability\n.*?\n## `)

// compare returns a diff of two scorecard pages, or "" if they match. It ignores results that tend to fluctuate: seed
// counts, the Availability section, and verdicts that are based on a single seed in either page.
func compare(old, page []byte) string {
	heading := []byte("\n## ")
	old, page = availability.ReplaceAll(old, heading), availability.ReplaceAll(page, heading)
	before, after := bytes.Split(old, []byte("|")), bytes.Split(page, []byte("|"))
	for i := range min(len(before), len(after)) {
		if oneSeed.Match(before[i]) || oneSeed.Match(after[i]) {
			after[i] = before[i]
		}
	}
	page = bytes.Join(after, []byte("|"))
	return string(diff.Diff(pageFile, smallPrint.ReplaceAll(old, nil), "now", smallPrint.ReplaceAll(page, nil)))
}

// Rule returns the table cell for rule.Contract[i].
func (d *driver) Rule(i int) string {
	t := d.Sweep.Summary.Scorecard[i]
	id := rule.Contract[i].ID
	switch {
	case t.Broken > 0 && !slices.ContainsFunc(d.Sweep.ViolationIDs(), spec.KnownOf(id).Accepts):
		return fmt.Sprintf("broken indirectly <sub>%d of %d</sub>", t.Broken, t.Exercised)
	case t.Broken > 0:
		return brokenCell(t.Broken, t.Exercised)
	case slices.ContainsFunc(d.known.Entries(), spec.KnownOf(id).Accepts):
		return "broken in other seeds"
	case t.Exercised > 0:
		return fmt.Sprintf("%s <sub>%d</sub>", t.Status(), t.Exercised)
	}
	return string(t.Status())
}

// Others returns the table cell for properties other than invariants, such as linearizability.
func (d *driver) Others() string {
	var cells []string
	for _, id := range d.Sweep.ViolationIDs() {
		if property, _, _ := strings.Cut(id, trace.IDSeparator); rule.SetOf(property) == 0 {
			cells = append(cells, fmt.Sprintf("`%s` %s", id, brokenCell(d.Sweep.Violations[id].Runs, d.Sweep.Seeds)))
		}
	}
	return cmp.Or(strings.Join(cells, "<br>"), string(summary.Held))
}

func brokenCell(broken, of uint64) string {
	return fmt.Sprintf("**%s** <sub>%d of %d</sub>", summary.Broken, broken, of)
}
