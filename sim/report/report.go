package report

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/google/renameio/v2/maybe"

	"ticketing/sim"
	"ticketing/sim/replay"
	"ticketing/sim/report/timeline"
	"ticketing/sim/sweep"
)

// Report is the result of sweeps for people. All forms of it say the same: the text on a terminal, summary.md,
// junit.xml, findings.json and report.html.
type Report struct {
	Failed   string // why the sweeps did not pass; empty: they did
	Totals   []*sweep.Total
	Findings []sweep.Finding // in the order of SortFindings
	Session  *sweep.Session  // replays cases
	Nights   []sweep.Night
}

// lineMax is the longest case that stands in a command line, in bytes.
const lineMax = 2000

func New(r *sweep.Results, s *sweep.Session) *Report {
	report := &Report{Totals: r.Totals(), Findings: SortFindings(r.Findings()), Session: s, Nights: r.Nights()}
	slices.SortStableFunc(report.Totals, func(a, b *sweep.Total) int { return cmp.Compare(b.Failed(), a.Failed()) })
	for i := range report.Findings {
		f := &report.Findings[i]
		f.Command = findingCommand(f)
		// A case in the command needs no file, and later builds understand it as well.
		if c, err := replay.Load(f.ReplayFile); err == nil && len(c.Line()) <= lineMax {
			f.Command = Command("run", c.Line())
		}
	}
	return report
}

// verdicts are those of findings, the worst first.
var verdicts = []sim.Verdict{sim.Violation, sim.InternalError, sim.Assumption, sim.Unknown}

// SortFindings returns findings in the order in which people want to see them: what fails now, the worst first, and of
// equal ones the most frequent.
func SortFindings(all []sweep.Finding) []sweep.Finding {
	return slices.SortedStableFunc(slices.Values(all), func(a, b sweep.Finding) int {
		if a.State.Fails() != b.State.Fails() {
			return map[bool]int{true: -1, false: 1}[a.State.Fails()]
		}
		worse := slices.Index(verdicts, a.Example.Verdict) - slices.Index(verdicts, b.Example.Verdict)
		return cmp.Or(worse, cmp.Compare(b.Runs, a.Runs))
	})
}

// command repeats a finding. Every machine has the seed, but may lack the file of the case.
func findingCommand(f *sweep.Finding) string {
	if f.Stale && f.ReplayFile != "" {
		return Command("run", f.ReplayFile)
	}
	return SeedCommand(&f.Example)
}

// headline says what became of a finding, how many worlds fail, and like which.
func headline(f *sweep.Finding) string {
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
func shares(f *sweep.Finding) string {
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
func WriteFindings(w io.Writer, findings []sweep.Finding) {
	for i := range findings {
		f := &findings[i]
		if i == 0 || i == 1 && findings[0].State.Fails() { // the long text of the first one stands alone
			fmt.Fprintln(w)
		}
		command := findingCommand(f)
		if filepath.IsLocal(f.ReplayFile) {
			command = Command("run", f.ReplayFile)
		}
		switch {
		case i == textFindings:
			fmt.Fprintf(w, "%d more kinds of failures: --json prints all\n", len(findings)-i)
			return
		case i == 0 && f.State.Fails():
			fmt.Fprintf(w, "%s:\n%s    worlds by scenario: %s\n%s\n",
				headline(f), Describe(&f.Example), shares(f), command)
		default:
			fmt.Fprintf(w, "%s\n    %s\n", cut(headline(f)+": "+f.Signature, textColumns), command)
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
	type total struct {
		Scenario string                 `json:"scenario"`
		Build    sim.Hash               `json:"build"`
		Seeds    uint64                 `json:"seeds"`
		Verdicts map[sim.Verdict]uint64 `json:"verdicts"`
		Hash     sim.Hash               `json:"hash"`
		Missing  sweep.Ranges           `json:"missing,omitempty"`
		Absent   []sweep.Shard          `json:"absent,omitempty"`
	}
	all := struct {
		Failed   string          `json:"failed,omitempty"` // why the sweeps did not pass
		Sweeps   []total         `json:"sweeps"`
		Findings []sweep.Finding `json:"findings"`
	}{Failed: r.Failed, Findings: r.Findings}
	for _, t := range r.Totals {
		all.Sweeps = append(all.Sweeps, total{t.Scenario, t.Build, t.Seeds, t.Verdicts, t.Hash, t.Missing, t.Absent})
	}
	text := json.NewEncoder(w)
	text.SetIndent("", "\t")
	return text.Encode(all)
}

// Describe names the property that a result violates, what it demands, the facts that contradict, and the moment.
func Describe(r *sim.Result) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%v of %s", r.Verdict, r.Property)
	if p, ok := sim.FindProperty(r.Property); ok {
		b.WriteString(": " + p.Statement)
	}
	b.WriteByte('\n')
	for _, f := range r.Evidence {
		b.WriteString("    " + f + "\n")
	}
	fmt.Fprintf(&b, "    in step %d, at %v\n", r.Step, time.Duration(r.At))
	return b.String()
}

// FormatNumber writes a number with a comma between thousands.
func FormatNumber(n uint64) string {
	s := strconv.FormatUint(n, 10)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

// Comment returns the comment for a replay file whose run has the result res: its timeline, then its verdict.
func Comment(s *sweep.Session, f *replay.File, res *sim.Result) string {
	if sweep.Hangs(res) { // Recording a timeline would hang again.
		return Describe(res)
	}
	return timeline.Of(s, f).Text() + Describe(res)
}

// WriteFile replaces the named file with the output of render, atomically except on Windows.
func WriteFile(name string, render func(io.Writer) error) error {
	var b bytes.Buffer
	if err := render(&b); err != nil {
		return err
	}
	return maybe.WriteFile(name, b.Bytes(), 0o666)
}
