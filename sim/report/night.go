package report

import (
	"bytes"
	"cmp"
	"fmt"
	"io"

	"ticketing/sim"
	"ticketing/sim/replay"
	"ticketing/sim/sweep"
)

// night is what the page of a night shows.
type night struct {
	Build      sim.Hash          `json:"build"`
	Worlds     uint64            `json:"worlds"`
	Failed     uint64            `json:"failed"`
	Steps      int64             `json:"steps"`
	Operations int64             `json:"operations"`
	Findings   []finding         `json:"findings"`
	Scenarios  []scenario        `json:"scenarios"`
	Counters   map[string]uint64 `json:"counters"`
	Missing    []string          `json:"missing"` // counters that are 0 and must not be
	Nights     []sweep.Night     `json:"nights"`
}

type finding struct {
	Title     string            `json:"title"`
	Rule      string            `json:"rule"` // a sentence
	State     sweep.State       `json:"state"`
	Worlds    uint64            `json:"worlds"`
	Steps     int64             `json:"steps"` // of the shortest run
	Scenarios map[string]uint64 `json:"scenarios"`
	Command   string            `json:"command"`
}

type scenario struct {
	Name   string `json:"name"`
	Worlds uint64 `json:"worlds"`
	Failed uint64 `json:"failed"`
}

// pagesMax is the number of findings that the page of a night explains: the first ones.
const pagesMax = 20

// WriteNight writes the page of a report.
func (r *Report) WriteHTML(w io.Writer) error {
	n := night{Nights: r.Nights, Findings: []finding{}}
	c := content{Title: "ticketsim: a night"}
	var sum sweep.Sum
	for _, t := range r.Totals {
		n.Build = t.Build
		n.Missing = append(n.Missing, t.NotCovered()...)
		n.Scenarios = append(n.Scenarios, scenariosOf(t)...)
		sum.Add(&t.Sum)
	}
	n.Worlds, n.Failed, n.Steps = sum.Seeds, sum.Failed(), sum.Steps
	n.Operations, n.Counters = sum.Operations, sum.Probes
	for i := range r.Findings {
		f := describe(&r.Findings[i])
		if world, err := replay.Load(r.Findings[i].ReplayFile); err == nil && i < pagesMax {
			explained := Explain(r.Session, world)
			if err := c.addPage(fmt.Sprint("page-", i), explained, &f); err != nil {
				return err
			}
		}
		n.Findings = append(n.Findings, f)
	}
	if err := c.addValue("night", n); err != nil {
		return err
	}
	return c.write(w, "night.html", "page.css", "night.css", "lib.js", "night.js")
}

// addPage adds the page that explains a finding. Its run also says which rule is broken.
func (c *content) addPage(id string, r *Run, f *finding) error {
	run := &r.Timelines[0].Run
	run.Command, r.History = f.Command, "" // twenty pictures would make the page slow
	f.Title, f.Rule, f.Steps = cmp.Or(run.Title, f.Title), cmp.Or(run.RuleText, f.Rule), run.Steps
	var text bytes.Buffer
	err := r.Write(&text)
	c.add(id, text.Bytes())
	return err
}

// describe describes a finding as far as its example tells.
func describe(f *sweep.Finding) finding {
	p, _ := sim.FindProperty(f.Example.Property)
	return finding{Title: cmp.Or(p.Title, f.Signature), Rule: p.Statement, State: f.State, Worlds: f.Runs,
		Steps: f.Example.Steps, Scenarios: f.Scenarios, Command: f.Command}
}

// scenariosOf are the scenarios of which a sweep ran worlds. For the mix, their numbers are those of its first seeds,
// scaled.
func scenariosOf(t *sweep.Total) (all []scenario) {
	const sample = 1 << 16
	failed, worlds := map[string]uint64{}, map[string]uint64{}
	for _, f := range t.Findings {
		for name, n := range f.Scenarios {
			failed[name] += n
		}
	}
	if t.Scenario != sim.Mix {
		return []scenario{{t.Scenario, t.Seeds, failed[t.Scenario]}}
	}
	for seed := range uint64(sample) {
		worlds[sim.Mixed(t.First+seed)]++
	}
	for _, name := range sim.Scenarios() {
		if worlds[name] > 0 {
			all = append(all, scenario{name, max(worlds[name]*t.Seeds/sample, failed[name]), failed[name]})
		}
	}
	return all
}
