package report

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"

	"ticketing/sim"
	"ticketing/sim/property"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/sweep"
)

// sweepPageData is the data that night.js renders as the sweep report.
type sweepPageData struct {
	Night       string        `json:"night"` // see [Report.NightText]
	Directories table         `json:"directories"`
	History     table         `json:"history"`
	Total       sweep.Sum     `json:"total"` // totals across all sweeps, excluding findings
	Failed      uint64        `json:"failed"`
	Summary     []row         `json:"summary"`
	Scorecards  []scorecard   `json:"scorecards"`
	Findings    []findingRow  `json:"findings"`
	Scenarios   []scenarioRow `json:"scenarios"`
	Core        bool          `json:"core"`    // whether the core was swept; if so, its coverage is shown
	Missing     []string      `json:"missing"` // required coverage probes that were never hit
	JobSteps    []Step        `json:"job_steps"`
	Reasons     string        `json:"reasons"` // see [Report.Failed]
}

type scorecard struct {
	Label string     `json:"label"`
	Rows  []scoreRow `json:"rows"`
}

type findingRow struct {
	*sweep.Finding
	Title string `json:"title"`
	Fails bool   `json:"fails"`
	State string `json:"state"` // headline; empty if the sweep's seeds hit the finding
	File  string `json:"file"`  // result of running the replay file; see fileText
	Rule  string `json:"rule"`  // text of the violated rule or property
	Steps int64  `json:"steps"` // length of the shortest failing run
}

type scenarioRow struct {
	Name   string `json:"name"`
	Runs   uint64 `json:"runs"`
	Failed uint64 `json:"failed"`
}

// runPagesMax is the number of findings whose run pages are embedded in a report.
const runPagesMax = 20

// WriteHTML writes the report as a self-contained HTML file that shows findings and coverage. For each of the first 20
// findings, the file also embeds a page that visualizes the failing run.
func (r *Report) WriteHTML(w io.Writer) error {
	p := page{Title: "ticketsim: sweep report"}
	data := sweepPageData{
		Night: r.NightText(), Directories: r.directoryTable(), History: r.historyTable(),
		JobSteps: r.Steps, Findings: []findingRow{}, Reasons: r.Failed,
	}

	sum := &data.Total
	var clients []string
	for _, t := range r.Totals {
		data.Core = data.Core || t.OnlyClient() == sim.Spec{}
		for _, s := range t.Shards {
			data.Missing = append(data.Missing, s.NotCovered()...)
		}
		data.Scenarios = append(data.Scenarios, scenarioRows(&t.Total)...)
		data.Scorecards = append(data.Scorecards, scorecard{Label: t.Name, Rows: scoreRows(&t.Total)})
		data.Summary = append(data.Summary, knownRows(&t.Total)...)
		sum.Add(&t.Sum)
		clients = addOnce(clients, t.ClientName())
	}
	data.Failed = sum.Failed()
	data.Summary = append(detailRows(&sum.Summary, clients...), data.Summary...)
	sum.Findings = nil

	for i, f := range r.Findings {
		violated, _ := property.Find(f.Example.Property)
		row := findingRow{
			Finding: &f,
			Title:   cmp.Or(violated.Title, f.ID),
			Rule:    violated.Statement,
			Steps:   f.Example.Step,
			Fails:   f.Fails(),
			File:    fileText(&f),
		}
		if f.Runs == 0 || f.Build != 0 {
			row.State = headline(&f)
		}
		file, err := replay.Load(f.ReplayFile)
		if err == nil && row.Fails && i < runPagesMax && r.Session.CanRun(file.Spec) {
			// The page needs a run that actually fails. Session.Replay looks for one by trying the file and random
			// variations of it. The search may come up empty if the sweep used a different build.
			r.Session.Known = f.ReplayKnown
			if again := r.Session.Replay(file, false); again.State.Fails() {
				if err := p.addRunPage(fmt.Sprint("page-", i), Explain(r.Session, again.File), &row); err != nil {
					return err
				}
			}
		}
		data.Findings = append(data.Findings, row)
	}

	if err := p.addJSON("night", data); err != nil {
		return err
	}
	return p.write(w, "night.html", "page.css", "night.css", "lib.js", "night.js")
}

// addRunPage embeds a finding's run page and updates its row to match the shrunk run.
func (p *page) addRunPage(id string, r *Run, row *findingRow) error {
	run := &r.Timelines[0].Run
	row.Title = cmp.Or(run.Title, row.Title)
	row.Steps = run.Steps

	run.Command = findingCommand(row.Finding, true)
	r.History = "" // Twenty visualizations would make the report slow to load.
	return p.add(id, r.Write)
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
