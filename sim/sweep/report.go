package sweep

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"ticketing/sim"
	"ticketing/sim/replay"
)

// Report is the result of sweeps for people. All forms of it say the same: the text on a terminal, summary.md,
// junit.xml, findings.json and report.html.
type Report struct {
	Failed   string // why the sweeps did not pass; empty: they did
	Totals   []*Total
	Findings []Finding // in the order of SortFindings
	Session  *Session  // replays cases
	Nights   []Night
}

// lineMax is the longest case that stands in a command line, in bytes.
const lineMax = 2000

func NewReport(r *Results, s *Session) *Report {
	report := &Report{Totals: r.Totals(), Findings: SortFindings(r.Findings()), Session: s, Nights: r.Nights()}
	slices.SortStableFunc(report.Totals, func(a, b *Total) int { return cmp.Compare(b.Failed(), a.Failed()) })
	for i := range report.Findings {
		f := &report.Findings[i]
		f.Command = f.command()
		// A case in the command needs no file, and later builds understand it as well.
		if c, err := replay.Load(f.ReplayFile); err == nil && len(c.Line()) <= lineMax {
			f.Command = Command("run", c.Line())
		}
	}
	return report
}

// Failed is the number of worlds that did not pass.
func (s *Sum) Failed() uint64 { return s.Seeds - s.Verdicts[sim.Pass] }

// verdicts are those of findings, the worst first.
var verdicts = []sim.Verdict{sim.Violation, sim.InternalError, sim.Assumption, sim.Unknown}

// SortFindings returns findings in the order in which people want to see them: what fails now, the worst first, and of
// equal ones the most frequent.
func SortFindings(all []Finding) []Finding {
	return slices.SortedStableFunc(slices.Values(all), func(a, b Finding) int {
		if a.State.Fails() != b.State.Fails() {
			return map[bool]int{true: -1, false: 1}[a.State.Fails()]
		}
		worse := slices.Index(verdicts, a.Example.Verdict) - slices.Index(verdicts, b.Example.Verdict)
		return cmp.Or(worse, cmp.Compare(b.Runs, a.Runs))
	})
}

// command repeats a finding. Every machine has the seed, but may lack the file of the case.
func (f *Finding) command() string {
	if f.earlier && f.ReplayFile != "" {
		return Command("run", f.ReplayFile)
	}
	return SeedCommand(&f.Example)
}

// headline says what became of a finding, how many worlds fail, and like which.
func (f *Finding) headline() string {
	line := FormatNumber(f.Runs) + " worlds fail"
	if f.Runs == 1 {
		line = "1 world fails"
	}
	if f.State != "" {
		line = string(f.State) + ": " + line
	}
	line += fmt.Sprintf(" like seed %d", f.Example.Seed)
	if e := f.Evidence; e != nil {
		line += fmt.Sprintf("; since then %s of %s seeds passed that prove it fixed",
			FormatNumber(min(e.Clean, e.Needed)), FormatNumber(e.Needed))
		if e.Case != "" {
			line += ", and its case " + string(e.Case)
		}
	}
	return line
}

// shares says how often each scenario shows a finding, the first one most often.
func (f *Finding) shares() string {
	var shares []string
	for _, s := range slices.SortedFunc(maps.Keys(f.Scenarios), func(a, b string) int {
		return cmp.Or(cmp.Compare(f.Scenarios[b], f.Scenarios[a]), cmp.Compare(a, b))
	}) {
		shares = append(shares, s+" "+FormatNumber(f.Scenarios[s]))
	}
	return strings.Join(shares, ", ")
}

// The size of the findings as text: they fit on a screen.
const (
	textFindings = 6
	textColumns  = 110
)

// WriteFindings writes findings as text, the first one with all facts.
func WriteFindings(w io.Writer, findings []Finding) {
	for i, f := range findings {
		if i == 0 || i == 1 && findings[0].State.Fails() { // the long text of the first one stands alone
			fmt.Fprintln(w)
		}
		command := f.command()
		if filepath.IsLocal(f.ReplayFile) {
			command = Command("run", f.ReplayFile)
		}
		switch {
		case i == textFindings:
			fmt.Fprintf(w, "%d more kinds of failures: --json prints all\n", len(findings)-i)
			return
		case i == 0 && f.State.Fails():
			fmt.Fprintf(w, "%s:\n%s    worlds by scenario: %s\n%s\n",
				f.headline(), Contradiction(&f.Example), f.shares(), command)
		default:
			fmt.Fprintf(w, "%s\n    %s\n", cut(f.headline()+": "+f.Signature, textColumns), command)
		}
	}
}

func cut(text string, most int) string {
	if runes := []rune(text); len(runes) > most {
		return string(runes[:most-1]) + "…"
	}
	return text
}

// WriteJSON writes findings.json.
func (r *Report) WriteJSON(w io.Writer) error {
	type sweep struct {
		Scenario string                 `json:"scenario"`
		Build    sim.Hash               `json:"build"`
		Seeds    uint64                 `json:"seeds"`
		Verdicts map[sim.Verdict]uint64 `json:"verdicts"`
		Hash     sim.Hash               `json:"hash"`
		Missing  Ranges                 `json:"missing,omitempty"`
		Absent   []Shard                `json:"absent,omitempty"`
	}
	all := struct {
		Failed   string    `json:"failed,omitempty"` // why the sweeps did not pass
		Sweeps   []sweep   `json:"sweeps"`
		Findings []Finding `json:"findings"`
	}{Failed: r.Failed, Findings: r.Findings}
	for _, t := range r.Totals {
		all.Sweeps = append(all.Sweeps, sweep{t.Scenario, t.Build, t.Seeds, t.Verdicts, t.Hash, t.Missing, t.Absent})
	}
	text := json.NewEncoder(w)
	text.SetIndent("", "\t")
	return text.Encode(all)
}
