package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ticketing/model"
	"ticketing/model/fault"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/property"
	"ticketing/sim/summary"
	"ticketing/sim/tool/display"
	"ticketing/sim/tool/sweep"
)

// A row is a labeled list of items. All output formats render summaries and parameters from the same rows, which keeps
// them consistent. A row without a label continues the previous row.
type row struct {
	Label   string   `json:"label"`
	Heading string   `json:"heading,omitempty"` // introduces the items, and ends with a colon
	Items   []string `json:"items"`
}

// SummaryText formats a sweep's total as a few indented lines. They show how many operations ran, what effects the main
// faults had, and what each check found. If detailed is set, they include every counter and the client's name.
func SummaryText(t *sweep.Total, detailed bool) string {
	rows := briefRows(&t.Summary)
	if detailed {
		rows = detailRows(&t.Summary, t.ClientName())
	}
	return rowsText(append(rows, otherFailureRows(t.Findings)...))
}

// DetailsText is like a detailed [SummaryText], but for one run.
func DetailsText(spec sim.Spec, s *summary.Summary) string {
	return rowsText(detailRows(s, spec.ClientName()))
}

// ParametersText formats a run's parameters as indented lines, organized by group.
func ParametersText(params []trace.Parameter) string { return rowsText(parameterRows(params)) }

func briefRows(s *summary.Summary) []row {
	rows := []row{
		{Label: "operations", Items: []string{
			display.FormatNumber(s.Operations.Total()) + " acquires and releases",
			display.FormatNumber(s.Operations[model.Indeterminate.String()]) + " of them indeterminate",
		}},
		faultsRow(s.Effects),
	}
	return slices.Concat(rows, historyRows(s.Histories), ruleRows(&s.Scorecard, false), selfTestRows(s))
}

func detailRows(s *summary.Summary, clients ...string) []row {
	operations := countItems(s.Operations, summary.OperationNames, adjective)
	rows := []row{
		{Label: "client", Items: clients},
		{Label: "operations", Heading: display.FormatNumber(s.Operations.Total()) + ":", Items: operations},
	}
	if s.Runs() > 1 {
		rows = append(rows, row{Items: []string{
			display.FormatNumber(s.Median()) + " in the median run", display.FormatNumber(s.Longest) + " in the longest",
		}})
	}
	rows = append(rows, faultsRow(s.Effects))
	if slices.ContainsFunc(otherFaults, func(name string) bool { return s.Faults[name] > 0 }) {
		rows = append(rows, row{Label: "injected", Items: countItems(s.Faults, otherFaults, display.Plural[uint64])})
	}
	return slices.Concat(rows, historyRows(s.Histories), ruleRows(&s.Scorecard, true), selfTestRows(s))
}

// otherFailureRows counts the failing seeds that neither Porcupine's row nor a rule's accounts for, such as panics.
func otherFailureRows(findings []sweep.Finding) []row {
	failed, unknown := map[string]uint64{}, map[string]uint64{}
	for _, f := range findings {
		if id := f.Example.Property; f.IsLimit() {
			unknown[id] += f.Runs
		} else if rule.SetOf(id) == 0 && !property.OfHistory(id) {
			failed[id] += f.Runs
		}
	}
	return append(otherRows("failed:", failed), otherRows("unknown:", unknown)...)
}

// otherRows returns a row that lists the given numbers of seeds by property or limit, or nil if there are none.
func otherRows(heading string, runs map[string]uint64) []row {
	var items []string
	for _, id := range slices.Sorted(maps.Keys(runs)) {
		items = append(items, id+" in "+display.Plural(runs[id], "seed"))
	}
	if items == nil {
		return nil
	}
	return []row{{Label: "other", Heading: heading, Items: items}}
}

// totalRows returns the detailed rows for a sweep in a report.
func totalRows(t *sweep.Total, client string) []row {
	return slices.Concat(detailRows(&t.Summary, client), otherFailureRows(t.Findings), knownRows(t))
}

func faultsRow(e summary.Effects) row {
	return row{Label: "faults", Items: []string{
		display.Plural(e.Reordered, "reordered reply"), display.Plural(e.Lost, "lost message"),
		display.Plural(e.LeaderChanges, "leader change"), display.Plural(e.ExpiredLeases, "expired lease"),
	}}
}

// otherFaults lists all fault groups except the four main ones. A summary counts injections for the groups listed here,
// but observed effects for the main groups. The two counts can differ: for example, a delayed reply does not always
// arrive out of order.
var otherFaults = slices.DeleteFunc(slices.Clone(summary.FaultNames), func(name string) bool {
	return slices.Contains([]string{
		fault.Reordering.String(), fault.Drops.String(), fault.LeaderChanges.String(), fault.LeaseExpiries.String(),
	}, name)
})

// selfTestRows summarizes how many faulty-server runs each checker caught. It returns nil if there were no such runs.
func selfTestRows(s *summary.Summary) []row {
	if s.FaultyServer == 0 {
		return nil
	}
	items := []string{"the invariants caught " + display.FormatNumber(s.Caught)}
	if len(s.Histories) > 0 {
		items = append(items, "Porcupine "+display.FormatNumber(s.Rejected))
	}
	heading := display.Plural(s.FaultyServer, "seed") + " broke the server on purpose:"
	return []row{{Label: "self-test", Heading: heading, Items: items}}
}

// countItems formats the nonzero counts in the order given by names.
func countItems(counts summary.Counts, names []string, format func(uint64, string) string) (items []string) {
	for _, name := range names {
		if n := counts[name]; n > 0 {
			items = append(items, format(n, strings.ReplaceAll(name, "-", " ")))
		}
	}
	if items == nil {
		return []string{"none"}
	}
	return items
}

// historyPhrases provides display text for the entries of summary.HistoryNames that are not self-explanatory.
var historyPhrases = map[string]string{
	summary.Vacuous:  "with nothing to check",
	"violation":      "not linearizable",
	"internal-error": "with an internal error",
}

// historyRows summarizes the linearizability verdicts, excluding histories from faulty-server runs.
func historyRows(counts summary.Counts) []row {
	if len(counts) == 0 {
		return []row{{Label: "Porcupine", Items: []string{string(summary.NotChecked)}}}
	}
	var items []string
	var total uint64
	for _, name := range summary.HistoryNames {
		if counts[name] > 0 && name != summary.FaultyServer {
			items = append(items, adjective(counts[name], cmp.Or(historyPhrases[name], name)))
			total += counts[name]
		}
	}
	if items == nil {
		return nil
	}
	return []row{{Label: "Porcupine", Heading: display.Plural(total, "history") + ":", Items: items}}
}

// adjective formats a count such as "2 timed out".
func adjective(n uint64, name string) string { return display.FormatNumber(n) + " " + name }

func parameterRows(params []trace.Parameter) (rows []row) {
	for i, p := range params {
		if i == 0 || p.Group != params[i-1].Group {
			rows = append(rows, row{Label: p.Group})
		}
		last := &rows[len(rows)-1]
		last.Items = append(last.Items, p.Name+" "+p.Value)
	}
	return rows
}

// rowsText renders rows in two columns. It wraps long lines between items, and after a row's heading. It breaks an item
// only if the item is longer than a line and is not a command.
func rowsText(rows []row) (text string) {
	const indent = 14
	for _, r := range rows {
		var parts []string
		if r.Heading != "" {
			parts = append(parts, r.Heading)
		}
		for _, item := range r.Items {
			parts = append(parts, item+",")
		}

		for i, part := range parts {
			if indent+len(part) <= display.Columns || strings.HasPrefix(part, Program) {
				parts[i] = strings.ReplaceAll(part, " ", display.NoBreak)
			}
		}
		line := strings.TrimSuffix(strings.Join(parts, " "), ",")
		text += display.Wrap(fmt.Sprintf("  %-10s  %s", r.Label, line), indent)
	}
	return text
}

// rowsMarkdown renders rows as a list.
func rowsMarkdown(rows []row) string {
	var b strings.Builder
	for _, r := range rows {
		bullet := "  -"
		if r.Label != "" {
			bullet = "- **" + r.Label + "**"
		}
		if r.Heading != "" {
			bullet += " " + r.Heading
		}
		fmt.Fprintln(&b, bullet, strings.Join(r.Items, ", "))
	}
	return b.String()
}
