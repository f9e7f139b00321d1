package report

import (
	"fmt"
	"io"
	"strings"

	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/sweep"
)

const (
	summaryBytesMax = 900_000 // stays under GitHub's 1 MiB limit, leaving space for other steps' summaries
	blockRunesMax   = 20_000  // longer code blocks are truncated
)

// WriteSummary writes the report as Markdown for a GitHub job summary. If a finding fails, the output starts with the
// top one: its violation, code, command and trace. The verdict, the earlier nights, test statistics and the status of
// each rule follow, and then as many findings as fit in 900 kB.
func (r *Report) WriteSummary(w io.Writer) error {
	var b strings.Builder
	titles := r.titles()
	if len(r.Findings) > 0 && r.Findings[0].Fails() {
		b.WriteString(r.topFindingMarkdown(&r.Findings[0], titles[0]))
	}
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

	if len(r.Findings) > 0 {
		b.WriteString("\n### All findings\n")
	}
	for i, f := range r.Findings {
		section := fmt.Sprintf("\n<details><summary>%s: %s<br>%s</summary>\n\n%s%s\n</details>\n",
			headline(&f), escapeMarkdown(f.ID), escapeMarkdown(titles[i]), codeBlock(details(&f)), commandBlock(&f))
		if b.Len()+len(section) > summaryBytesMax {
			fmt.Fprintf(&b, "\n%d more findings are in findings.json.\n", len(r.Findings)-i)
			break
		}
		b.WriteString(section)
	}

	_, err := io.WriteString(w, b.String())
	return err
}

// topFindingMarkdown renders a failing finding in full.
func (r *Report) topFindingMarkdown(f *sweep.Finding, title string) string {
	text := fmt.Sprintf("## Failed: %s\n\n%s%s\n\n%s", escapeMarkdown(title), codeBlock(details(f)),
		escapeMarkdown(r.foundText(f)), commandBlock(f))
	if trace := r.topTraceText(f); trace != "" {
		text += "\nThe trace of this run:\n\n" + codeBlock(trace)
	}
	return text + "\n"
}

// topTraceText returns the trace of the run that illustrates the top finding f, or "" if it is not available.
func (r *Report) topTraceText(f *sweep.Finding) string {
	if run := r.pages[0]; run != nil {
		return run.Timeline.Text()
	}
	// The file's comment holds the trace as it was recorded, unless only a fuzzed or different run fails now.
	if file, err := replay.Load(f.ReplayFile); err == nil && file.Step == f.Shown().Step && f.Note == "" {
		return file.Comment
	}
	return ""
}

// codeBlock formats text as a Markdown code block. It uses indentation because the text could contain a closing fence.
func codeBlock(text string) string {
	return fmt.Sprintf("    %.*s\n\n", blockRunesMax, strings.ReplaceAll(strings.Trim(text, "\n"), "\n", "\n    "))
}

func commandBlock(f *sweep.Finding) string {
	if f.Command == "" {
		return ""
	}
	const (
		reproduce = "To reproduce it with the same code:"
		block     = "%s\n\n```sh\n%s\n```\n"
	)
	switch {
	case f.Runs > 0 && showsFile(f): // The reader may not have the file, or may have copied it to another path.
		return fmt.Sprintf(block+"\n"+block,
			reproduce, ResultCommand(&f.Example), "To repeat the earlier finding's run, which is shown here:", f.Command)
	case f.Runs > 0 && f.ReplayFile != "":
		return fmt.Sprintf(block+"\nIts replay file is %s.\n", reproduce, f.Command, escapeMarkdown(f.ReplayFile))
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
