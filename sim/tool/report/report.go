// Package report renders the results of simulations and sweeps.
//
//   - [WriteFindings] produces text for a terminal.
//   - A [Report] presents the results of sweeps and other CI steps as Markdown, JUnit XML, JSON and HTML.
//   - [WriteRun] writes the HTML page for a single run.
//
// All formats are generated from the same structured data: [sim.Result], [sweep.Finding] and the events of package
// [ticketing/sim/tool/report/timeline]. Each HTML page is a single file that loads nothing from the network.
package report

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"ticketing/sim/tool/output"
	"ticketing/sim/tool/report/timeline"
	"ticketing/sim/tool/sweep"
)

// A Report describes one nightly run, and can be written in several formats. See [Read].
type Report struct {
	Reasons []string // why the report does not pass, most severe first; empty if it does

	Night    string          // ID of the nightly run; empty if it has none
	Began    time.Time       // start of the nightly run's first sweep or step; zero if it has none
	Totals   []*Total        // the sweeps that count toward the verdict, most failures first
	Findings []sweep.Finding // the findings of the sweeps in Totals; see [Findings]
	Steps    []Step          // the other CI steps that count toward the verdict

	// OtherNights lists the directories whose sweep or step belongs to another nightly run. If Mixed is set, no run was
	// requested, so they count, and the report is incomplete. Otherwise they do not count.
	OtherNights []string
	Mixed       bool

	// Waiting lists the sweep directories that do not count, but still hold findings. They make the report incomplete.
	Waiting []Waiting

	History []Night // earlier nightly runs, latest first; they never affect the verdict

	bisection *bisection // nil if no finding can be bisected

	pages [runPagesMax]*timeline.Timeline // by index in Findings; nil for a finding without a page; see DrawFindings
}

// WriteJSON writes the report as a JSON object with these fields:
//
//   - "failed": why the report does not pass; omitted if it does
//   - "night" and "began": the nightly run's ID and start time
//   - "sweeps": a list of [Total], with [RuleCommands] added and findings and probes removed
//   - "directories": each directory's starting seed, code and result
//   - "findings": a list of [sweep.Finding]
//   - "steps": a list of [Step]
//   - "other_nights": see Report.OtherNights
//   - "history": a list of [Night]
func (r *Report) WriteJSON(w io.Writer) error {
	type total struct {
		Total
		Commands map[string]string `json:"rule_commands,omitempty"`
	}
	type directory struct {
		Dir   string      `json:"dir"`
		Shard sweep.Shard `json:"shard,omitzero"`
		First uint64      `json:"first"`
		Seeds uint64      `json:"seeds"`
		sweep.Code
		Verdict *sweep.Verdict `json:"verdict,omitempty"`
	}
	doc := struct {
		Failed      string          `json:"failed,omitempty"`
		Night       string          `json:"night,omitempty"`
		Began       time.Time       `json:"began,omitzero"`
		Sweeps      []total         `json:"sweeps"`
		Directories []directory     `json:"directories"`
		Findings    []sweep.Finding `json:"findings"`
		Steps       []Step          `json:"steps,omitempty"`
		OtherNights []string        `json:"other_nights,omitempty"`
		History     []Night         `json:"history,omitempty"`
	}{
		Failed: strings.Join(r.Reasons, "; "), Night: r.Night, Began: r.Began, Findings: r.Findings, Steps: r.Steps,
		OtherNights: r.OtherNights, History: r.History,
	}

	for _, t := range r.Totals {
		abridged := *t
		abridged.Findings, abridged.Unconfirmed, abridged.Probes, abridged.ProbeRuns = nil, nil, nil, nil
		doc.Sweeps = append(doc.Sweeps, total{Total: abridged, Commands: RuleCommands(&t.Total, r.Findings)})
		for _, s := range t.Shards {
			doc.Directories = append(doc.Directories, directory{s.Dir, s.Flags.Shard, s.First, s.Seeds, s.Code, s.Verdict})
		}
	}

	enc := json.NewEncoder(w)
	enc.SetIndent("", "\t")
	return enc.Encode(doc)
}

// Names of the report files. Keep them in sync with .ci/steps.sh.
const (
	JSONFile    = "findings.json"
	SummaryFile = "summary.md"
	JUnitFile   = "junit.xml"
	HTMLFile    = "report.html"
)

// Save writes the report in all formats to the directory dir, which must exist.
func (r *Report) Save(dir string) error {
	return cmp.Or(
		output.Write(filepath.Join(dir, JSONFile), r.WriteJSON), // Written first: Remove uses it to recognize a report.
		output.Write(filepath.Join(dir, SummaryFile), r.WriteSummary),
		output.Write(filepath.Join(dir, JUnitFile), r.WriteJUnit),
		output.Write(filepath.Join(dir, HTMLFile), r.WriteHTML))
}

// Remove deletes the files that [Report.Save] wrote to dir, so that a stale report is not mistaken for a current one.
// If dir contains no report, Remove does nothing, to avoid deleting an unrelated file with a name like summary.md.
func Remove(dir string) error {
	marker := filepath.Join(dir, JSONFile)
	if output.IsStream(marker) { // A pipe or device holds no earlier report, and reading it could block.
		return nil
	}
	if text, _ := os.ReadFile(marker); !bytes.Contains(text, []byte(`"sweeps":`)) {
		return nil
	}
	for _, name := range []string{SummaryFile, JUnitFile, HTMLFile, JSONFile} {
		if err := output.Remove(filepath.Join(dir, name)); err != nil {
			return fmt.Errorf("cannot remove the earlier report: %w", err)
		}
	}
	return nil
}
