// Package report renders the results of simulations and sweeps.
//
//   - [Describe] and [WriteFindings] produce text for a terminal.
//   - A [Report] presents the sweeps of a night as Markdown, JUnit XML, JSON and HTML.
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

	"ticketing/sim"
	"ticketing/sim/replay"
	"ticketing/sim/summary"
	"ticketing/sim/sweep"
)

// A Report holds the results of sweeps, ready to be written in several formats.
type Report struct {
	Failed   string          // why the sweeps did not pass; empty if they did
	Totals   []*sweep.Total  // one total per Spec, most failures first
	Findings []sweep.Finding // see [sweep.Group]
	Steps    []Step          // the outcomes of other programs
	Nights   []sweep.Night   // of the first client, oldest first
	Session  *sweep.Session  // replays the findings of its client for their pages; may be nil
}

// inlineBytesMax is the size of the largest replay file that is inlined in a command.
const inlineBytesMax = 2000

// New returns a report of the results of any number of clients. The caller sets Failed, Steps and Session.
func New(clients ...*sweep.Results) *Report {
	r := &Report{}
	for i, results := range clients {
		r.Totals = append(r.Totals, results.Totals()...)
		r.Findings = append(r.Findings, results.Findings()...)
		if i == 0 {
			r.Nights = results.Nights()
		}
	}
	slices.SortStableFunc(r.Totals, func(a, b *sweep.Total) int { return cmp.Compare(b.Failed(), a.Failed()) })

	for i := range r.Findings {
		f := &r.Findings[i]
		f.Command = findingCommand(f)
		// An inlined replay needs no file and, unlike a seed, also works on later builds.
		if file, err := replay.Load(f.ReplayFile); err == nil && len(file.Line()) <= inlineBytesMax {
			f.Command = ReplayCommand(file.Line(), file.Spec)
		}
	}
	r.Findings = sweep.Group(r.Findings)
	return r
}

// WriteJSON writes the report as a JSON object. Its fields are "failed" (absent if the sweeps passed), "sweeps" (an
// abridged [sweep.Total] per Spec, with its [RuleCommands]), "findings" (see [sweep.Finding]) and "steps" (see [Step]).
func (r *Report) WriteJSON(w io.Writer) error {
	type total struct {
		sim.Spec
		Build    sim.Hash               `json:"build"`
		Seeds    uint64                 `json:"seeds"`
		Verdicts map[sim.Verdict]uint64 `json:"verdicts"`
		Hash     sim.Hash               `json:"hash"`
		Summary  summary.Summary        `json:"summary"`
		Commands map[string]string      `json:"rule_commands,omitempty"`
		Missing  sweep.Ranges           `json:"missing,omitempty"`
		Absent   []sweep.Shard          `json:"absent,omitempty"`

		Violations map[string]sweep.Occurrences `json:"violations,omitempty"`
	}
	doc := struct {
		Failed   string          `json:"failed,omitempty"`
		Sweeps   []total         `json:"sweeps"`
		Findings []sweep.Finding `json:"findings"`
		Steps    []Step          `json:"steps,omitempty"`
	}{Failed: r.Failed, Steps: r.Steps, Findings: r.Findings}

	for _, t := range r.Totals {
		doc.Sweeps = append(doc.Sweeps, total{
			Spec:     t.Spec,
			Build:    t.Build,
			Seeds:    t.Seeds,
			Verdicts: t.Verdicts,
			Hash:     t.Hash,
			Summary:  t.Summary,
			Commands: RuleCommands(&t.Chunk),
			Missing:  t.Missing,
			Absent:   t.Absent,

			Violations: t.Violations,
		})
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
