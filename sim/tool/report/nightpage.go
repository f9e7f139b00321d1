package report

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"ticketing/model/rule"
	"ticketing/sim"
	"ticketing/sim/property"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/session"
	"ticketing/sim/tool/sweep"
)

// sweepPageData is the data that night.js renders as the sweep report.
type sweepPageData struct {
	Night       string              `json:"night"` // see [Report.NightText]
	Directories table               `json:"directories"`
	History     table               `json:"history"`
	Total       sweep.Sum           `json:"total"` // totals across all sweeps, excluding findings
	Failed      uint64              `json:"failed"`
	Summary     []row               `json:"summary"`
	Scorecards  []scorecard         `json:"scorecards"`
	Findings    []findingRow        `json:"findings"`
	Scenarios   []scenarioRow       `json:"scenarios"`
	ProbeRuns   map[string]probeRun `json:"probe_runs"`
	Core        bool                `json:"core"`    // whether the core was swept; if so, its coverage is shown
	Missing     []string            `json:"missing"` // required coverage probes that were never hit
	JobSteps    []Step              `json:"job_steps"`
	Reasons     []string            `json:"reasons"` // see [Report.Reasons]
}

type scorecard struct {
	Label string     `json:"label"`
	Rows  []scoreRow `json:"rows"`
}

type findingRow struct {
	*sweep.Finding
	Title string `json:"title"`
	Fails bool   `json:"fails"`
	State string `json:"state"` // headline; empty if the finding fails
	File  string `json:"file"`  // result of running the replay file; see fileText
	Rule  string `json:"rule"`  // text of the violated rule or property
	Steps int64  `json:"steps"` // length of the run that is shown

	Found    string   `json:"found"` // see [Report.foundText]
	Evidence []string `json:"evidence"`
}

type scenarioRow struct {
	Name   string `json:"name"`
	Runs   uint64 `json:"runs"`
	Failed uint64 `json:"failed"`
}

// runPagesMax is the number of findings whose run pages are embedded in a report.
const runPagesMax = 20

// WriteHTML writes the report as a self-contained HTML file that shows findings and coverage. It embeds the pages from
// [Report.DrawFindings].
func (r *Report) WriteHTML(w io.Writer) error {
	p := page{Title: "ticketsim: sweep report"}
	data := sweepPageData{
		Night: r.NightText(), Directories: r.directoryTable(), History: r.historyTable(),
		JobSteps: r.Steps, Findings: []findingRow{}, ProbeRuns: probeRuns(r.Totals),
	}

	sum := &data.Total
	var clients []string
	for _, t := range r.Totals {
		data.Core = data.Core || t.OnlyClient() == sim.Spec{}
		for _, s := range t.Shards {
			data.Missing = append(data.Missing, s.NotCovered()...)
		}
		data.Scenarios = append(data.Scenarios, scenarioRows(&t.Total)...)
		data.Scorecards = append(data.Scorecards, scorecard{Label: t.Name, Rows: scoreRows(&t.Total, r.Findings)})
		data.Summary = append(data.Summary, knownRows(&t.Total)...)
		sum.Add(&t.Sum)
		clients = addOnce(clients, t.ClientName())
	}
	data.Failed = sum.Failed()
	data.Summary = slices.Concat(detailRows(&sum.Summary, clients...), otherFailureRows(sum.Findings), data.Summary)
	sum.Findings, sum.ProbeRuns = nil, nil

	for _, reason := range r.Reasons {
		data.Reasons = append(data.Reasons, sentence(reason))
	}
	titles := r.titles()
	for i, f := range r.Findings {
		violated, _ := property.Find(f.Example.Property)
		row := findingRow{
			Finding: &f, Title: titles[i], Rule: violated.Statement, Fails: f.Fails(), File: fileText(&f),
			Steps: f.Shown().Length(), Evidence: slices.Concat(f.Shown().Evidence, fileNotes(&f)),
		}
		if row.Fails {
			row.Found = r.foundText(&f)
		} else {
			row.State = headline(&f)
		}
		data.Findings = append(data.Findings, row)
	}
	for i, run := range r.pages {
		if run == nil {
			continue
		}
		if err := p.add(fmt.Sprint("page-", i), run.Write); err != nil {
			return err
		}
	}

	if err := p.addJSON("night", data); err != nil {
		return err
	}
	return p.write(w, "night.html", "page.css", "night.css", "lib.js", "night.js")
}

// titles returns a sentence for each finding that says what went wrong, and that differs from all the others.
func (r *Report) titles() []string {
	titles := make([]string, len(r.Findings))
	for i, f := range r.Findings {
		titles[i] = cmp.Or(f.Shown().Title(), f.ID)
	}

	// Findings can share a rule, or even an ID. Add only what it takes to tell them apart.
	for _, detail := range []func(*sweep.Finding) string{
		observation,
		func(f *sweep.Finding) string { return " (client " + f.Example.ClientName() + ")" },
		func(f *sweep.Finding) string { return " (" + f.ID + onBuild(f) + ")" },
	} {
		before := slices.Clone(titles)
		for i := range titles {
			own := detail(&r.Findings[i])
			for j := range titles {
				if before[j] == before[i] && detail(&r.Findings[j]) != own {
					titles[i] = before[i] + own
				}
			}
		}
	}
	return titles
}

// observation returns the note that says how f violates its rule, as a suffix for its title. It returns "" if f is not
// about a rule.
func observation(f *sweep.Finding) string {
	evidence := f.Shown().Evidence // An event, and then the notes about it.
	if rule.SetOf(f.Example.Property) == 0 || len(evidence) < 2 {
		return ""
	}
	return " " + sentence(evidence[1])
}

// sentence adds a period to text, and capitalizes it unless it begins with a path or another name.
func sentence(text string) string {
	word, _, _ := strings.Cut(text, " ")
	if word != "" && !strings.ContainsFunc(word, func(c rune) bool { return c < 'a' || c > 'z' }) {
		text = strings.ToUpper(text[:1]) + text[1:]
	}
	return strings.TrimSuffix(text, ".") + "."
}

// foundText returns a sentence that says how often a finding failed, and with which code.
func (r *Report) foundText(f *sweep.Finding) string {
	for _, t := range r.Totals {
		if t.OnlyClient() == f.Example.OnlyClient() && (f.Build == 0 || f.Build == t.Build) {
			return fmt.Sprintf("%s, on %s.", frequency(f), t.Version())
		}
	}
	return headline(f) + "."
}

// DrawFindings replays the first 20 findings on s, to give each a page that visualizes its failing run. It stops if a
// run reaches a limit of the host. The report can still be written then, without the remaining pages.
func (r *Report) DrawFindings(s *session.Session) (err error) {
	for i, f := range r.Findings[:min(len(r.Findings), runPagesMax)] {
		if r.pages[i], err = drawFinding(s, &f); err != nil {
			return err
		}
	}
	return nil
}

// drawFinding returns the page of the run that illustrates a finding. It returns nil if s cannot run the finding's
// replay file, or does not get the run that the finding describes, as can happen with a different build.
func drawFinding(s *session.Session, f *sweep.Finding) (*Run, error) {
	file, err := replay.Load(f.ReplayFile)
	if err != nil || !f.Fails() || !s.CanRun(file.Spec) {
		return nil, nil
	}
	s.Known = f.ReplayKnown
	if f.Runs > 0 && f.Recorded == nil { // Until the file is shrunk, it holds the first example, not the simplest.
		file, s.Known = replay.OfSeed(&f.Example), f.Example.Known
	}
	again, err := s.Replay(file, false) // Perhaps only one of the file's fuzzed runs fails.
	if err != nil {
		return nil, err
	}
	got, want := &again.Result, f.Shown()
	isSame := got.Step == want.Step && got.At == want.At || property.NeedsRepeat(want.Property)
	if !again.State.Fails() || got.ID() != want.ID() || !isSame {
		return nil, nil
	}
	run, err := Explain(s, again.File)
	if err != nil {
		return nil, err
	}
	run.Timeline.Run.Command = f.Command
	run.History = "" // Twenty visualizations would make the report slow to load.
	return run, nil
}

// scenarioRows breaks a total down by scenario.
func scenarioRows(t *sweep.Total) (rows []scenarioRow) {
	for _, name := range slices.Sorted(maps.Keys(t.Scenarios)) {
		s := t.Spec
		s.Scenario = name
		row := scenarioRow{Name: s.Label(), Runs: t.Scenarios[name]}
		for _, f := range t.Findings {
			row.Failed += f.Scenarios[name]
		}
		rows = append(rows, row)
	}
	return rows
}
