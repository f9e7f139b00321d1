package report

import (
	"fmt"
	"io"
	"strings"

	"ticketing/sim"
	"ticketing/sim/replay"
	"ticketing/sim/report/timeline"
	"ticketing/sim/sweep"
)

// summaryMax is the size of summary.md. GitHub shows no larger summary than 1 MiB, and other steps may write some, too.
const summaryMax = 900_000

// WriteSummary writes summary.md, for the summary of a job on GitHub: the verdict, the shortest failure as a sequence
// diagram, and all findings.
func (r *Report) WriteSummary(w io.Writer) error {
	var b strings.Builder
	if r.Failed == "" {
		b.WriteString("## Passed\n\n")
	} else {
		fmt.Fprintf(&b, "## Not passed: %s\n\n", escapeMarkdown(r.Failed))
	}
	b.WriteString("| scenario | worlds | failed | build |\n|---|--:|--:|---|\n")
	for _, t := range r.Totals {
		fmt.Fprintf(&b, "| %s | %s | %s | %v |\n", t.Scenario, FormatNumber(t.Seeds),
			FormatNumber(t.Failed()), t.Build)
	}
	if f, c := r.shortest(); f != nil {
		b.WriteString("\n### The shortest failure\n\n")
		r.writeShortest(&b, f, c)
	}
	for i := range r.Findings {
		var section strings.Builder
		f := &r.Findings[i]
		fmt.Fprintf(&section, "\n<details><summary>%s: %s</summary>\n\n", headline(f), escapeMarkdown(f.Signature))
		fmt.Fprintf(&section, "Worlds by scenario: %s.\n\n", shares(f))
		writeBlock(&section, Describe(&f.Example))
		writeCommand(&section, f)
		section.WriteString("\n</details>\n")
		if b.Len()+section.Len() > summaryMax {
			fmt.Fprintf(&b, "\n%d more findings are in findings.json.\n", len(r.Findings)-i)
			break
		}
		if i == 0 {
			b.WriteString("\n### All findings\n")
		}
		b.WriteString(section.String())
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// shortest returns the failure with the shortest case.
func (r *Report) shortest() (shortest *sweep.Finding, its *replay.File) {
	for i := range r.Findings {
		f := &r.Findings[i]
		c, err := replay.Load(f.ReplayFile)
		if err == nil && f.State.Fails() && (its == nil || c.Step < its.Step) {
			shortest, its = f, c
		}
	}
	return shortest, its
}

// writeShortest shows a case as a diagram. If it does not fail on this build as it did, its prose tells the story.
func (r *Report) writeShortest(b *strings.Builder, f *sweep.Finding, c *replay.File) {
	recorder := timeline.NewRecorder()
	_, res, diverged := c.Replay(r.Session, recorder.Config(sim.Config{}))
	if diverged != nil || !c.Expects(res) {
		writeBlock(b, c.Comment)
		writeCommand(b, f)
		return
	}
	s := recorder.Timeline(&res)
	fmt.Fprintf(b, "**%s**\n\n", escapeMarkdown(s.Run.Title))
	if diagram := newDiagram(s); diagram != "" {
		fmt.Fprintf(b, "```mermaid\n%s```\n\n", diagram)
	}
	writeBlock(b, Describe(&res))
	writeCommand(b, f)
}

// writeBlock writes a text as it is. Each line is indented, so that none ends the block.
func writeBlock(b *strings.Builder, text string) {
	const most = 20_000
	b.WriteString("    " + cut(strings.ReplaceAll(strings.TrimSpace(text), "\n", "\n    "), most) + "\n\n")
}

func writeCommand(b *strings.Builder, f *sweep.Finding) {
	fmt.Fprintf(b, "In a clone of the repository, this repeats it:\n\n```sh\n%s\n```\n", f.Command)
}

// escapeMarkdown makes text of what could be markup.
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
