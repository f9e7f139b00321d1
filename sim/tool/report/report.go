// Package report renders the results of simulations and sweeps.
//
//   - [Describe] and [WriteFindings] produce text for a terminal.
//   - A [Report] presents the results of sweeps and other CI steps as Markdown, JUnit XML, JSON and HTML.
//   - [Explain] builds the HTML page for a single run.
//
// All formats are generated from the same structured data: [sim.Result], [sweep.Finding] and the events of package
// [ticketing/sim/tool/report/timeline]. Each HTML page is a single file that loads nothing from the network.
package report

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/google/renameio/v2/maybe"

	"ticketing/sim/tool/sweep"
)

// A Report holds the results of sweeps, ready to be written in several formats.
type Report struct {
	Failed   string          // why the sweeps did not pass; empty if they did
	Totals   []*sweep.Total  // one total per Spec and build, most failures first
	Findings []sweep.Finding // see [sweep.Ranked]
	Steps    []Step          // outcomes of other CI steps
	Session  *sweep.Session  // replays findings to generate their HTML pages; may be nil

	NightlyID string    // the requested nightly run ID, or ""
	LeftOut   []string  // clients omitted because they were not swept in that nightly run
	Began     time.Time // when the latest sweep began; zero if there is none

	Gaps       []sweep.Gap // see [sweep.Results.Gaps]
	Unfinished []string    // see [sweep.Results.Unfinished]
	Stale      []string    // see [sweep.Results.Stale]
}

// New builds a report from the results of any number of clients and builds. The caller sets Failed, Steps and Session.
//
// If nightlyID is not empty, the report covers only the clients tested in that nightly run, and Gaps covers only that
// run. Without this filter, a retired client's old results would affect every future report.
//
// If there are no results for nightlyID, the report covers all clients and records the missing run in Gaps.
func New(nightlyID string, all ...*sweep.Results) *Report {
	r := &Report{NightlyID: nightlyID}
	hasNight := func(results *sweep.Results) bool { return results.HasNightlyID(nightlyID) }
	anyHasNight := slices.ContainsFunc(all, hasNight)
	if nightlyID != "" && !anyHasNight {
		r.Gaps = []sweep.Gap{{NightlyID: nightlyID}}
	}

	for _, results := range all {
		if nightlyID != "" {
			if anyHasNight && !hasNight(results) {
				r.LeftOut = append(r.LeftOut, results.Client().ClientName())
				continue
			}
			results.SetNightlyID(nightlyID)
		}
		if began := results.Began(); began.After(r.Began) {
			r.Began = began
		}
		r.Totals = append(r.Totals, results.Totals()...)
		r.Findings = append(r.Findings, results.Findings()...)
		r.Gaps = append(r.Gaps, results.Gaps()...)
		r.Unfinished = append(r.Unfinished, results.Unfinished()...)
		r.Stale = append(r.Stale, results.Stale()...)
	}
	slices.SortStableFunc(r.Totals, func(a, b *sweep.Total) int { return cmp.Compare(b.Failed(), a.Failed()) })

	r.Findings = sweep.Ranked(r.Findings)
	for i := range r.Findings {
		r.Findings[i].Command = findingCommand(&r.Findings[i], false)
	}
	return r
}

// WriteJSON writes the report as a JSON object with these fields:
//
//   - "failed": why the sweeps did not pass; omitted if they passed
//   - "sweeps": a [sweep.Total] for each Spec and build, with [RuleCommands] added and findings and probes removed
//   - "findings": a list of [sweep.Finding]
//   - "gaps": a list of [sweep.Gap]
//   - "steps": a list of [Step]
func (r *Report) WriteJSON(w io.Writer) error {
	type total struct {
		*sweep.Total
		Commands map[string]string `json:"rule_commands,omitempty"`
	}
	doc := struct {
		Failed   string          `json:"failed,omitempty"`
		Sweeps   []total         `json:"sweeps"`
		Findings []sweep.Finding `json:"findings"`
		Gaps     []sweep.Gap     `json:"gaps,omitempty"`
		Steps    []Step          `json:"steps,omitempty"`
	}{Failed: r.Failed, Gaps: r.Gaps, Steps: r.Steps, Findings: r.Findings}

	for _, t := range r.Totals {
		abridged := *t
		abridged.Findings, abridged.Probes = nil, nil
		doc.Sweeps = append(doc.Sweeps, total{Total: &abridged, Commands: RuleCommands(&t.Chunk)})
	}

	enc := json.NewEncoder(w)
	enc.SetIndent("", "\t")
	return enc.Encode(doc)
}

// whenText returns a note saying which nightly run the report covers and when the latest sweep began. This helps
// readers recognize a stale report. The note is empty if there are no sweeps.
func (r *Report) whenText() string {
	if r.Began.IsZero() {
		return ""
	}
	text := "The latest sweep began on " + r.Began.UTC().Format("2006-01-02 at 15:04 UTC.")
	if r.NightlyID != "" {
		text = fmt.Sprintf("This report covers nightly run %s. %s", r.NightlyID, text)
	}
	return strings.TrimSpace(text + " " + r.LeftOutText())
}

// LeftOutText returns a sentence that names the clients in r.LeftOut, or "" if there are none.
func (r *Report) LeftOutText() string {
	if len(r.LeftOut) == 0 {
		return ""
	}
	return "Omitted clients (not swept in this nightly run): " + strings.Join(r.LeftOut, ", ") + "."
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
		WriteFile(filepath.Join(dir, JSONFile), r.WriteJSON), // Written first: Remove uses it to recognize a report.
		WriteFile(filepath.Join(dir, SummaryFile), r.WriteSummary),
		WriteFile(filepath.Join(dir, JUnitFile), r.WriteJUnit),
		WriteFile(filepath.Join(dir, HTMLFile), r.WriteHTML))
}

// Remove deletes the files that [Report.Save] wrote to dir, so that a stale report is not mistaken for a current one.
// If dir contains no report, Remove does nothing, to avoid deleting an unrelated file with a name like summary.md.
func Remove(dir string) error {
	if text, _ := os.ReadFile(filepath.Join(dir, JSONFile)); !bytes.Contains(text, []byte(`"sweeps":`)) {
		return nil
	}
	for _, name := range []string{SummaryFile, JUnitFile, HTMLFile, JSONFile} {
		if err := os.Remove(filepath.Join(dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("cannot remove the earlier report: %w", err)
		}
	}
	return nil
}

// WriteFile creates or replaces the named file with the output of render. If render fails, the file is left alone.
// The replacement is atomic, except on Windows.
func WriteFile(name string, render func(io.Writer) error) error {
	var b bytes.Buffer
	if err := render(&b); err != nil {
		return err
	}
	if err := maybe.WriteFile(name, b.Bytes(), 0o666); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}
