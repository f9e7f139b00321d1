// Package report renders the results of simulations and sweeps.
//
//   - [Describe] and [WriteFindings] produce text for a terminal.
//   - A [Report] presents sweeps and steps as Markdown, JUnit XML, JSON and HTML.
//   - [Explain] builds the HTML page for a single run.
//
// Every format is rendered from typed values: [sim.Result], [sweep.Finding] and the events of package
// [ticketing/sim/tool/report/timeline]. An HTML page is a single file that loads nothing from the network.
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
	"time"

	"github.com/google/renameio/v2/maybe"

	"ticketing/sim/tool/sweep"
)

// A Report holds the results of sweeps, ready to be written in several formats.
type Report struct {
	Failed   string          // why the sweeps did not pass; empty if they did
	Totals   []*sweep.Total  // one total per Spec and build, most failures first
	Findings []sweep.Finding // see [sweep.Ranked]
	Steps    []Step          // the outcomes of other programs
	Session  *sweep.Session  // replays the findings of its client for their pages; may be nil

	Began      time.Time // when the latest sweep began; zero if there is none
	Unfinished []string  // see [sweep.Results.Unfinished]
	Lagging    []string  // see [sweep.Results.Lagging]
}

// New returns a report of the results of any number of clients and builds. The caller sets Failed, Steps and Session.
func New(all ...*sweep.Results) *Report {
	r := &Report{}
	for _, results := range all {
		if began := results.Began(); began.After(r.Began) {
			r.Began = began
		}
		r.Lagging = append(r.Lagging, results.Lagging()...)
		r.Totals = append(r.Totals, results.Totals()...)
		r.Findings = append(r.Findings, results.Findings()...)
		r.Unfinished = append(r.Unfinished, results.Unfinished()...)
	}
	slices.SortStableFunc(r.Totals, func(a, b *sweep.Total) int { return cmp.Compare(b.Failed(), a.Failed()) })

	r.Findings = sweep.Ranked(r.Findings)
	for i := range r.Findings {
		r.Findings[i].Command = findingCommand(&r.Findings[i], false)
	}
	return r
}

// WriteJSON writes the report as a JSON object. Its fields are "failed" (absent if the sweeps passed), "sweeps" (a
// [sweep.Total] per Spec and build, with its [RuleCommands] but no findings or probes), "findings" (see
// [sweep.Finding]) and "steps" (see [Step]).
func (r *Report) WriteJSON(w io.Writer) error {
	type total struct {
		*sweep.Total
		Commands map[string]string `json:"rule_commands,omitempty"`
	}
	doc := struct {
		Failed   string          `json:"failed,omitempty"`
		Sweeps   []total         `json:"sweeps"`
		Findings []sweep.Finding `json:"findings"`
		Steps    []Step          `json:"steps,omitempty"`
	}{Failed: r.Failed, Steps: r.Steps, Findings: r.Findings}

	for _, t := range r.Totals {
		abridged := *t
		abridged.Findings, abridged.Probes = nil, nil
		doc.Sweeps = append(doc.Sweeps, total{Total: &abridged, Commands: RuleCommands(&t.Chunk)})
	}

	enc := json.NewEncoder(w)
	enc.SetIndent("", "\t")
	return enc.Encode(doc)
}

// beganText says when the latest sweep began, so that a reader can tell an old report. It is "" if there is no sweep.
func (r *Report) beganText() string {
	if r.Began.IsZero() {
		return ""
	}
	return "The latest sweep began on " + r.Began.UTC().Format("2006-01-02 at 15:04 UTC.")
}

// The files of a report. .ci/steps.sh knows them too.
const (
	JSONFile    = "findings.json"
	SummaryFile = "summary.md"
	JUnitFile   = "junit.xml"
	HTMLFile    = "report.html"
)

// Save writes the report in all formats to the directory dir, which must exist.
func (r *Report) Save(dir string) error {
	return cmp.Or(
		WriteFile(filepath.Join(dir, JSONFile), r.WriteJSON), // It comes first because Remove goes by it.
		WriteFile(filepath.Join(dir, SummaryFile), r.WriteSummary),
		WriteFile(filepath.Join(dir, JUnitFile), r.WriteJUnit),
		WriteFile(filepath.Join(dir, HTMLFile), r.WriteHTML))
}

// Remove deletes what [Report.Save] has written to dir, so that nobody takes it for the report of later results. It
// does nothing if dir has no report, because a file such as summary.md is then somebody else's.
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
