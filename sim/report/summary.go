package report

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"ticketing/checker"
	"ticketing/model/trace"
	"ticketing/sim/summary"
)

// A row is a labeled list. Every format renders summaries and parameters from rows, so that all say the same. A
// row without a label continues the previous one.
type row struct {
	Label string   `json:"label"`
	Items []string `json:"items"`
}

// SummaryText returns about ten indented lines that say what the runs of s tested.
func SummaryText(s *summary.Summary) string { return rowsText(summaryRows(s)) }

// ParametersText returns indented lines with the parameters of a run, group by group.
func ParametersText(params []trace.Parameter) string { return rowsText(parameterRows(params)) }

func summaryRows(s *summary.Summary) []row {
	_, millis := s.Counts(summary.SimulatedTime)
	operations, total := s.Counts(summary.Operations)
	faults, _ := s.Counts(summary.Faults)
	rows := []row{
		{Label: "simulated", Items: []string{formatMillis(millis)}},
		{Label: "operations", Items: withHeading(FormatNumber(total), countItems(operations, adjective))},
		{Label: "faults", Items: countItems(faults, noun)},
		{Label: "Porcupine", Items: historyItems(s)},
	}
	if counts, runs := s.Counts(summary.FaultyServer); runs > 0 {
		rows = append(rows, row{Label: "cheating", Items: []string{
			"the server was allowed to cheat in " + Plural(runs, "seed"),
			"the checker caught it in " + FormatNumber(counts[0].N),
		}})
	}
	return append(rows, ruleRows(&s.Scorecard)...)
}

// countItems formats the counts that are not zero.
func countItems(counts []summary.Count, format func(summary.Count) string) (items []string) {
	for _, c := range counts {
		if c.N > 0 {
			items = append(items, format(c))
		}
	}
	if items == nil {
		return []string{"none"}
	}
	return items
}

// historyPhrases explains the names of the section summary.Histories that do not speak for themselves.
var historyPhrases = map[string]string{
	"vacuous":            "without a grant to check",
	"expected-violation": "not linearizable as expected (server broken on purpose)",
	"violation":          "not linearizable",
	"internal-error":     "with an internal error",
}

// historyItems always includes the number of unknown verdicts, because a zero there is good news.
func historyItems(s *summary.Summary) (items []string) {
	counts, total := s.Counts(summary.Histories)
	if total == 0 {
		return []string{string(summary.NotChecked)}
	}
	for _, c := range counts {
		if c.N > 0 || c.Name == checker.Unknown.String() {
			items = append(items, FormatNumber(c.N)+" "+cmp.Or(historyPhrases[c.Name], c.Name))
		}
	}
	return withHeading(Plural(total, "history")+" checked", items)
}

func withHeading(heading string, items []string) []string {
	if len(items) == 0 {
		return []string{heading}
	}
	items[0] = heading + ": " + items[0]
	return items
}

// adjective formats a count such as "2 timed out".
func adjective(c summary.Count) string {
	return FormatNumber(c.N) + " " + strings.ReplaceAll(c.Name, "-", " ")
}

// noun formats a count such as "2 lease expiries".
func noun(c summary.Count) string { return Plural(c.N, strings.ReplaceAll(c.Name, "-", " ")) }

// formatMillis formats a time that may be too long for a time.Duration.
func formatMillis(millis uint64) string {
	const day = 24 * 60 * 60 * 1000
	if millis >= 2*day {
		return FormatNumber(millis/day) + " days"
	}
	return (time.Duration(millis) * time.Millisecond).String()
}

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
func rowsText(rows []row) string {
	const format = "  %-10s  %s"
	var b strings.Builder
	for _, r := range rows {
		line := fmt.Sprintf(format, r.Label, r.Items[0])
		for _, item := range r.Items[1:] {
			if longer := line + ", " + item; len(longer) < textColumnsMax {
				line = longer
				continue
			}
			b.WriteString(line + ",\n")
			line = fmt.Sprintf(format, "", item)
		}
		b.WriteString(line + "\n")
	}
	return b.String()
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
