package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ticketing/checker"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/engine/summary"
)

// A row is a labeled list. Every format renders summaries and parameters from rows, so that all say the same. A
// row without a label continues the previous one.
type row struct {
	Label string   `json:"label"`
	Items []string `json:"items"`
}

// SummaryText returns about ten indented lines that say what the runs of s tested, with the client of spec.
func SummaryText(spec sim.Spec, s *summary.Summary) string {
	return rowsText(summaryRows(s, spec.ClientName()))
}

// ParametersText returns indented lines with the parameters of a run, group by group.
func ParametersText(params []trace.Parameter) string { return rowsText(parameterRows(params)) }

func summaryRows(s *summary.Summary, clients ...string) []row {
	operations := countItems(s.Operations, summary.OperationNames, adjective)
	rows := []row{
		{Label: "client", Items: clients},
		{Label: "operations", Items: withHeading(FormatNumber(s.Operations.Total()), operations)},
	}
	if s.Runs() > 1 {
		rows = append(rows, row{Items: []string{
			FormatNumber(s.Median()) + " in the median run", FormatNumber(s.Longest) + " in the longest",
		}})
	}
	rows = append(rows, row{Label: "effects", Items: []string{
		Plural(s.Effects.Reordered, "reordered reply"), Plural(s.Effects.Lost, "lost message"),
		Plural(s.Effects.LeaderChanges, "leader change"), Plural(s.Effects.ExpiredLeases, "expired lease"),
	}})
	if slices.ContainsFunc(otherFaults, func(name string) bool { return s.Faults[name] > 0 }) {
		rows = append(rows, row{Label: "injected", Items: countItems(s.Faults, otherFaults, Plural[uint64])})
	}
	rows = append(rows, row{Label: "Porcupine", Items: historyItems(s.Histories)})
	if s.FaultyServer > 0 {
		rows = append(rows, row{Label: "self-test", Items: selfTestItems(s)})
	}
	return append(rows, ruleRows(&s.Scorecard)...)
}

// otherFaults has the groups whose injections a summary shows. Of the first four it shows the effects instead, because
// a reply that is held back, for example, need not be overtaken by any other.
var otherFaults = slices.DeleteFunc(slices.Clone(summary.FaultNames), func(name string) bool {
	return slices.Contains([]string{
		fault.Reordering.String(), fault.Drops.String(), fault.LeaderChanges.String(), fault.LeaseExpiries.String(),
	}, name)
})

// selfTestItems says what each check made of the runs with a faulty server.
func selfTestItems(s *summary.Summary) []string {
	items := []string{
		"a faulty server broke an assumption in " + Plural(s.FaultyServer, "seed"),
		"the invariants caught " + FormatNumber(s.Caught),
	}
	if len(s.Histories) > 0 {
		items = append(items, "Porcupine rejected "+Plural(s.Rejected, "history"))
	}
	return items
}

// countItems formats the counts that are not zero, in the order of their names.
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

// historyPhrases explains the names in summary.HistoryNames that do not speak for themselves.
var historyPhrases = map[string]string{
	"vacuous":            "without a grant to check",
	"expected-violation": "not linearizable after a fault of the self-test",
	"violation":          "not linearizable",
	"internal-error":     "with an internal error",
}

// historyItems always includes the number of unknown verdicts, because a zero there is good news.
func historyItems(counts summary.Counts) (items []string) {
	if len(counts) == 0 {
		return []string{string(summary.NotChecked)}
	}
	for _, name := range summary.HistoryNames {
		if counts[name] > 0 || name == checker.Unknown.String() {
			items = append(items, adjective(counts[name], cmp.Or(historyPhrases[name], name)))
		}
	}
	return withHeading(Plural(counts.Total(), "history")+" checked", items)
}

func withHeading(heading string, items []string) []string {
	items[0] = heading + ": " + items[0]
	return items
}

// adjective formats a count such as "2 timed out".
func adjective(n uint64, name string) string { return FormatNumber(n) + " " + name }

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

// rowsText renders rows in two columns, and breaks long lines between items.
func rowsText(rows []row) (text string) {
	for _, r := range rows {
		items := strings.ReplaceAll(strings.Join(r.Items, ",\n"), " ", trace.NoBreak)
		text += trace.Wrap(fmt.Sprintf("  %-10s  %s", r.Label, strings.ReplaceAll(items, "\n", " ")), 14)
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
		fmt.Fprintf(&b, "%s %s\n", bullet, strings.Join(r.Items, ", "))
	}
	return b.String()
}
