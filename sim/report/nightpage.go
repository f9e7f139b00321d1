package report

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"ticketing/sim"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/property"
	"ticketing/sim/replay"
	"ticketing/sim/spec"
	"ticketing/sim/sweep"
)

// nightData is the input of night.js.
type nightData struct {
	Build      sim.Hash          `json:"build"`
	Runs       uint64            `json:"runs"`
	Failed     uint64            `json:"failed"`
	Steps      int64             `json:"steps"`
	Operations int64             `json:"operations"`
	Summary    []row             `json:"summary"`
	Scorecards []scorecard       `json:"scorecards"`
	Findings   []findingRow      `json:"findings"`
	Scenarios  []scenarioRow     `json:"scenarios"`
	Core       bool              `json:"core"` // the client is the core, whose probes are worth showing
	Probes     map[string]uint64 `json:"probes"`
	Missing    []string          `json:"missing"` // coverage probes that should have been hit and were not
	Nights     []sweep.Night     `json:"nights"`
	JobSteps   []Step            `json:"job_steps"`
}

type scorecard struct {
	Label string     `json:"label"`
	Rows  []scoreRow `json:"rows"`
}

type findingRow struct {
	*sweep.Finding
	Title string `json:"title"`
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

// WriteHTML writes the report as a self-contained HTML file. It shows findings, trends and coverage, and embeds a run
// page for each of the first 20 findings.
func (r *Report) WriteHTML(w io.Writer) error {
	p := page{Title: "ticketsim: sweep report"}
	data := nightData{Nights: r.Nights, JobSteps: r.Steps, Findings: []findingRow{}}

	var sum sweep.Sum
	var clients []string
	for _, t := range r.Totals {
		data.Build = t.Build
		data.Core = data.Core || t.OnlyClient() == sim.Spec{}
		data.Missing = append(data.Missing, t.NotCovered()...)
		data.Scenarios = append(data.Scenarios, scenarioRows(t)...)
		data.Scorecards = append(data.Scorecards, scorecard{Label: t.Label(), Rows: scoreRows(&t.Chunk)})
		data.Summary = append(data.Summary, knownRows(&t.Chunk)...)
		sum.Add(&t.Sum)
		if !slices.Contains(clients, t.ClientName()) {
			clients = append(clients, t.ClientName())
		}
	}
	data.Runs = sum.Seeds
	data.Failed = sum.Failed()
	data.Steps = sum.Steps
	data.Operations = sum.Operations
	data.Summary = append(summaryRows(&sum.Summary, clients...), data.Summary...)
	data.Probes = sum.Probes

	for i, f := range r.Findings {
		violated, _ := property.Find(f.Example.Property)
		row := findingRow{
			Finding: &f,
			Title:   cmp.Or(violated.Title, f.Signature),
			Rule:    violated.Statement,
			Steps:   f.Example.Step,
		}
		if file, err := replay.Load(f.ReplayFile); err == nil && i < runPagesMax && r.Session.Runs(file.Spec) {
			if err := p.addRunPage(fmt.Sprint("page-", i), Explain(r.Session, file), &row); err != nil {
				return err
			}
		}
		data.Findings = append(data.Findings, row)
	}

	if err := p.addJSON("night", data); err != nil {
		return err
	}
	return p.write(w, "night.html", "page.css", "night.css", "lib.js", "night.js")
}

// addRunPage embeds the run page of a finding, and updates the finding's row to match the shrunk run.
func (p *page) addRunPage(id string, r *Run, row *findingRow) error {
	run := &r.Timelines[0].Run
	row.Title = cmp.Or(run.Title, row.Title)
	row.Steps = run.Steps

	run.Command = row.Command
	r.History = "" // Twenty visualizations would make the report slow to load.
	return p.add(id, r.Write)
}

// scenarioRows breaks a total down by scenario. A sweep does not count the passing runs of each scenario in the mix,
// so their numbers are extrapolated from a sample of seeds.
func scenarioRows(t *sweep.Total) (rows []scenarioRow) {
	if t.Scenario != spec.Mix {
		return []scenarioRow{{Name: t.Label(), Runs: t.Seeds, Failed: t.Failed()}}
	}

	const sampleSeeds = 1 << 16
	sample := map[string]uint64{}
	for i := range uint64(sampleSeeds) {
		sample[scenario.Mixed(t.First+i)]++
	}

	for name := range sim.Scenarios {
		if sample[name] == 0 {
			continue
		}
		row := scenarioRow{Name: sim.Spec{Scenario: name, Client: t.Client, Driver: t.Driver}.Label()}
		for _, f := range t.Findings {
			row.Failed += f.Scenarios[name]
		}
		row.Runs = max(sample[name]*t.Seeds/sampleSeeds, row.Failed)
		rows = append(rows, row)
	}
	return rows
}
