package report

import (
	"fmt"
	"io"
	"strings"

	"golang.org/x/exp/stats"

	"ticketing/sim/replay"
	"ticketing/sim/sweep"
)

const (
	summaryBytesMax = 900_000 // GitHub's limit of 1 MiB, less room for the summaries of other steps
	blockRunesMax   = 20_000  // longer code blocks are truncated
	baselineNights  = 14      // number of earlier nights with which the latest is compared
)

// WriteSummary writes the report as Markdown for a GitHub job summary: the verdict, the throughput, the shortest
// failure, what was tested, the scorecard, and as many findings as fit into 900 kB.
func (r *Report) WriteSummary(w io.Writer) error {
	var b strings.Builder
	if r.Failed == "" {
		b.WriteString("## Passed\n\n")
	} else {
		fmt.Fprintf(&b, "## Not passed: %s\n\n", escapeMarkdown(r.Failed))
	}

	b.WriteString("| scenario | runs | failed | build |\n|---|--:|--:|---|\n")
	for _, t := range r.Totals {
		fmt.Fprintf(&b, "| %s | %s | %s | %v |\n",
			escapeMarkdown(t.Label()), FormatNumber(t.Seeds), FormatNumber(t.Failed()), t.Build)
	}
	b.WriteString(throughput(r.Nights))
	b.WriteString(stepsMarkdown(r.Steps))

	if f, file := r.shortest(); f != nil {
		b.WriteString("\n### The shortest failure\n\n" + codeBlock(file.Comment) + commandBlock(f))
	}

	for _, t := range r.Totals {
		rows := summaryRows(&t.Summary, escapeMarkdown(t.ClientName()))
		fmt.Fprintf(&b, "\n### What %s tested\n\n%s", escapeMarkdown(t.Label()), rowsMarkdown(rows))
		b.WriteString(rowsMarkdown(knownRows(&t.Chunk)))
		b.WriteString(scorecardMarkdown(&t.Chunk))
	}

	if len(r.Findings) > 0 {
		b.WriteString("\n### All findings\n")
	}
	for i, f := range r.Findings {
		section := fmt.Sprintf("\n<details><summary>%s: %s</summary>\n\nRuns by scenario: %s.\n\n%s%s\n</details>\n",
			headline(&f), escapeMarkdown(f.Signature), runsByScenario(&f),
			codeBlock(Describe(&f.Example)+relatedText(&f)), commandBlock(&f))
		if b.Len()+len(section) > summaryBytesMax {
			fmt.Fprintf(&b, "\n%d more findings are in findings.json.\n", len(r.Findings)-i)
			break
		}
		b.WriteString(section)
	}

	_, err := io.WriteString(w, b.String())
	return err
}

// throughput compares the number of runs in the latest night with the nights before it, if there are at least two.
// A nightly job runs for a fixed time, so a drop points to a slower simulator or a lost shard.
func throughput(nights []sweep.Night) string {
	last := len(nights) - 1
	if last < 2 {
		return ""
	}

	var runs []float64
	for _, n := range nights[max(0, last-baselineNights):last] {
		runs = append(runs, float64(n.Runs))
	}
	q := stats.Quantiles(runs, 0.25, 0.5, 0.75)
	return fmt.Sprintf("\nRuns in the latest night: %s. In the %d nights before it: median %s, quartiles %s to %s.\n",
		FormatNumber(nights[last].Runs), len(runs),
		FormatNumber(uint64(q[1])), FormatNumber(uint64(q[0])), FormatNumber(uint64(q[2])))
}

// shortest returns the current failure whose replay file has the fewest steps, or nil if none has a file.
func (r *Report) shortest() (best *sweep.Finding, bestFile *replay.File) {
	for _, f := range r.Findings {
		file, err := replay.Load(f.ReplayFile)
		if err == nil && f.State.Fails() && (best == nil || file.Step < bestFile.Step) {
			best, bestFile = &f, file
		}
	}
	return best, bestFile
}

// codeBlock returns text as an indented code block, which, unlike a fenced one, the text cannot close.
func codeBlock(text string) string {
	return "    " + truncate(strings.ReplaceAll(strings.TrimSpace(text), "\n", "\n    "), blockRunesMax) + "\n\n"
}

func commandBlock(f *sweep.Finding) string {
	return "To reproduce it in a clone of the repository:\n\n```sh\n" + f.Command + "\n```\n"
}

// escapeMarkdown returns text as one line without markup.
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
