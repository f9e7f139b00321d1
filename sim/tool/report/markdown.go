package report

import (
	"fmt"
	"io"
	"strings"

	"ticketing/sim/tool/display"
	"ticketing/sim/tool/sweep"
)

// These limits keep a summary well below the 1 MiB that GitHub accepts.
const (
	listedGroupsMax = 100
	listedFilesMax  = 1000
	blockRunesMax   = 50_000 // longer code blocks are truncated
)

// WriteSummary writes the report as Markdown for a GitHub job summary. If a finding fails, the output starts with the
// first one in full, and a list of the others. The verdict, the earlier nights, test statistics and the status of each
// rule follow.
func (r *Report) WriteSummary(w io.Writer) error {
	var b strings.Builder
	b.WriteString(r.failuresMarkdown())
	if len(r.Reasons) == 0 {
		b.WriteString("## Passed\n\n")
	} else {
		fmt.Fprintf(&b, "## Not passed: %s\n\n", escapeMarkdown(r.Reasons[0]))
		for _, reason := range r.Reasons[1:] {
			fmt.Fprintf(&b, "%s\n\n", escapeMarkdown(sentence(reason)))
		}
	}

	b.WriteString(r.directoryTable().markdown())
	if night := r.NightText(); night != "" {
		fmt.Fprintf(&b, "\n%s\n", escapeMarkdown(night))
	}
	b.WriteString(stepsMarkdown(r.Steps))

	if history := r.historyTable(); history != nil {
		b.WriteString("\n### Earlier nights\n\n" + history.markdown())
	}

	for _, t := range r.Totals {
		rows := totalRows(&t.Total, escapeMarkdown(t.ClientName()))
		fmt.Fprintf(&b, "\n### What %s tested\n\n%s", escapeMarkdown(t.Name), rowsMarkdown(rows))
		b.WriteString(scorecardMarkdown(&t.Total, r.Findings))
	}

	if lines := replayedLines(r.Findings); len(lines) > 0 {
		b.WriteString("\n### Earlier findings\n\n")
		b.WriteString(listMarkdown(lines, listedFilesMax, escapeMarkdown))
	}

	_, err := io.WriteString(w, display.Inert(b.String()))
	return err
}

// failuresMarkdown renders the first failing finding in full, and lists the others. It returns "" if none fails.
func (r *Report) failuresMarkdown() string {
	groups := groupsOf(r.Findings)
	if len(groups) == 0 {
		return ""
	}
	first, verdict := &r.Findings[0], "Failed"
	if first.IsLimit() {
		verdict = "Unknown"
	}
	text := fmt.Sprintf("## %s: %s\n\n%s\n\n%s%s\n", verdict, escapeMarkdown(title(first)),
		escapeMarkdown(r.foundText(&groups[0].Finding)), codeBlock(findingText(first, r.FirstTimeline())),
		commandBlock(first)) + r.bisectMarkdown()
	if len(groups) == 1 {
		return text
	}
	return text + "### " + othersHeading + "\n\n" + listMarkdown(groups[1:], listedGroupsMax, func(g group) string {
		return escapeMarkdown(g.String()) + ": <code>" + escapeMarkdown(g.Command) + "</code>"
	}) + "\n"
}

// listMarkdown renders up to limit findings, with the Markdown that the entry function returns for each.
func listMarkdown[T any](findings []T, limit int, entry func(T) string) (text string) {
	for _, f := range findings[:min(len(findings), limit)] {
		text += "- " + entry(f) + "\n"
	}
	if more := len(findings) - limit; more > 0 {
		text += fmt.Sprintf("- %d more are in %s.\n", more, JSONFile)
	}
	return text
}

// codeBlock formats text as a Markdown code block. It uses indentation because the text could contain a closing fence.
func codeBlock(text string) string {
	return fmt.Sprintf("    %.*s\n\n", blockRunesMax, strings.ReplaceAll(strings.Trim(text, "\n"), "\n", "\n    "))
}

// commandBlock renders f's command. If that names a replay file, a seed's command comes first, because the reader of a
// job summary has not downloaded the file yet.
func commandBlock(f *sweep.Finding) string {
	const (
		reproduce = "To reproduce it with the same code:"
		block     = "%s\n\n```sh\n%s\n```\n"
	)
	if f.Runs > 0 && f.ReplayFile != "" {
		return fmt.Sprintf(block+"\n"+block, reproduce, exampleCommand(f), "Or from its replay file:", f.Command)
	}
	return fmt.Sprintf(block, reproduce, f.Command)
}

// escapeMarkdown joins text into a single line and escapes Markdown syntax.
func escapeMarkdown(text string) string {
	var b strings.Builder
	for _, c := range strings.ReplaceAll(text, "\n", " ") {
		if strings.ContainsRune("\\`*_[]<>|&~$", c) {
			fmt.Fprintf(&b, "&#%d;", c)
		} else {
			b.WriteRune(c)
		}
	}
	return b.String()
}
