package report

import (
	"cmp"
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

// WriteSummary writes the report as Markdown for a GitHub job summary. The output starts with the verdict, the top
// finding, the earlier nights, test statistics and the status of each rule. It then lists as many findings as fit in
// 900 kB.
func (r *Report) WriteSummary(w io.Writer) error {
	var b strings.Builder
	if r.Failed == "" {
		b.WriteString("## Passed\n\n")
	} else {
		fmt.Fprintf(&b, "## Not passed: %s\n\n", escapeMarkdown(r.Failed))
	}

	b.WriteString(r.directoryTable().markdown())
	if night := r.NightText(); night != "" {
		fmt.Fprintf(&b, "\n%s\n", escapeMarkdown(night))
	}
	b.WriteString(stepsMarkdown(r.Steps))

	if len(r.Findings) > 0 && r.Findings[0].Fails() {
		f := &r.Findings[0]
		text := details(f)
		// Prefer the replay file's comment, which describes the shrunk run, unless the file now fails differently.
		if file, err := replay.Load(f.ReplayFile); err == nil && f.Replay != sweep.FailsDifferently && f.Note == "" {
			text = cmp.Or(file.Comment, text)
		}
		b.WriteString("\n### Top finding\n\n" + codeBlock(text) + commandBlock(f))
	}

	if history := r.historyTable(); history != nil {
		b.WriteString("\n### Earlier nights\n\n" + history.markdown())
	}

	for _, t := range r.Totals {
		rows := detailRows(&t.Summary, escapeMarkdown(t.ClientName()))
		fmt.Fprintf(&b, "\n### What %s tested\n\n%s", escapeMarkdown(t.Name), rowsMarkdown(rows))
		b.WriteString(rowsMarkdown(knownRows(&t.Total)))
		b.WriteString(scorecardMarkdown(&t.Total))
	}

	if len(r.Findings) > 0 {
		b.WriteString("\n### All findings\n")
	}
	for i, f := range r.Findings {
		section := fmt.Sprintf("\n<details><summary>%s: %s</summary>\n\n%s%s\n</details>\n",
			headline(&f), escapeMarkdown(f.ID), codeBlock(details(&f)), commandBlock(&f))
		if b.Len()+len(section) > summaryBytesMax {
			fmt.Fprintf(&b, "\n%d more findings are in findings.json.\n", len(r.Findings)-i)
			break
		}
		b.WriteString(section)
	}

	_, err := io.WriteString(w, b.String())
	return err
}

// codeBlock formats text as a Markdown code block. It uses indentation because the text could contain a closing fence.
func codeBlock(text string) string {
	return fmt.Sprintf("    %.*s\n\n", blockRunesMax, strings.ReplaceAll(strings.Trim(text, "\n"), "\n", "\n    "))
}

func commandBlock(f *sweep.Finding) (text string) {
	if f.Command == "" {
		return ""
	}
	if f.ReplayFile != "" {
		text = "Its replay file is " + escapeMarkdown(f.ReplayFile) + ". "
	}
	return text + "To reproduce it with the same code:\n\n```sh\n" + f.Command + "\n```\n"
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
