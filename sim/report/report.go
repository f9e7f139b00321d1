// Package report renders the results of simulations and sweeps.
//
//   - [Describe] and [WriteFindings] produce text for a terminal.
//   - A [Report] presents sweeps and steps as Markdown, JUnit XML, JSON and HTML.
//   - [Explain] builds the HTML page for a single run.
//
// Every format is rendered from typed values: [sim.Result], [sweep.Finding] and the events of package
// [ticketing/sim/report/timeline]. An HTML page is a single file that loads nothing from the network.
package report

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"

	"github.com/google/renameio/v2/maybe"

	"ticketing/sim/sweep"
)

// A Report holds the results of sweeps, ready to be written in several formats.
type Report struct {
	Failed   string          // why the sweeps did not pass; empty if they did
	Totals   []*sweep.Total  // one total per Spec, most failures first
	Findings []sweep.Finding // see [sweep.Ranked]
	Steps    []Step          // the outcomes of other programs
	Session  *sweep.Session  // replays the findings of its client for their pages; may be nil

	Unfinished []string // see [sweep.Results.Unfinished]
}

// New returns a report of the results of any number of clients. The caller sets Failed, Steps and Session.
func New(clients ...*sweep.Results) *Report {
	r := &Report{}
	for _, results := range clients {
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
// [sweep.Total] per Spec, with its [RuleCommands] but no findings or probes), "findings" (see [sweep.Finding]) and
// "steps" (see [Step]).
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
