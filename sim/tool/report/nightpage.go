package report

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"ticketing/sim"
	"ticketing/sim/tool/report/timeline"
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
	Unknown     uint64              `json:"unknown"` // runs that reached a limit; not included in Failed
	Summary     []row               `json:"summary"`
	Scorecards  []scorecard         `json:"scorecards"`
	Groups      []groupRow          `json:"groups"`
	Account     string              `json:"account"` // the first finding in full, if it fails
	Bisection   *bisection          `json:"bisection"`
	Past        []string            `json:"past"` // see replayedLines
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

// A groupRow presents a [group].
type groupRow struct {
	Name     string       `json:"name"`
	Entry    string       `json:"entry"` // see [group.String]
	Title    string       `json:"title"`
	Found    string       `json:"found"` // see [Report.foundText]
	Findings []findingRow `json:"findings"`
}

type findingRow struct {
	ID        string `json:"id"`
	Frequency string `json:"frequency"`
	Command   string `json:"command"`
	Page      string `json:"page"` // names the data block that holds its run page, if the report has one
}

func pageName(finding int) string { return fmt.Sprint("page-", finding) }

// runPagesMax is the number of findings whose run pages are embedded in a report.
const runPagesMax = 20

// WriteHTML writes the report as a self-contained HTML file that shows findings and coverage. It embeds the pages from
// [Report.DrawFindings].
func (r *Report) WriteHTML(w io.Writer) error {
	p := page{Title: "ticketsim: sweep report"}
	data := sweepPageData{
		Night: r.NightText(), Directories: r.directoryTable(), History: r.historyTable(),
		JobSteps: r.Steps, ProbeRuns: probeRuns(r.Totals), Bisection: r.bisection,
	}

	sum := &data.Total
	var clients []string
	for _, t := range r.Totals {
		data.Core = data.Core || t.OnlyClient() == sim.Spec{}
		for _, s := range t.Shards {
			data.Missing = append(data.Missing, s.NotCovered()...)
		}
		data.Scorecards = append(data.Scorecards, scorecard{Label: t.Name, Rows: scoreRows(&t.Total, r.Findings)})
		data.Summary = append(data.Summary, knownRows(&t.Total)...)
		sum.Add(&t.Sum)
		clients = addOnce(clients, t.ClientName())
	}
	data.Failed, data.Unknown = sum.Failed()-sum.Unknown(), sum.Unknown()
	data.Summary = slices.Concat(detailRows(&sum.Summary, clients...), otherFailureRows(sum.Findings), data.Summary)
	sum.Findings, sum.Unconfirmed, sum.ProbeRuns = nil, nil, nil

	for _, reason := range r.Reasons {
		data.Reasons = append(data.Reasons, sentence(reason))
	}
	data.Groups = r.groupRows()
	if data.Groups != nil {
		data.Account = findingText(&r.Findings[0], r.FirstTimeline())
	}
	data.Past = replayedLines(r.Findings)
	for i, run := range r.pages {
		if run == nil {
			continue
		}
		if err := p.add(pageName(i), func(w io.Writer) error { return WriteRun(w, run) }); err != nil {
			return err
		}
	}

	if err := p.addJSON("night", data); err != nil {
		return err
	}
	return p.write(w, "night.html", "page.css", "night.css", "lib.js", "night.js")
}

func (r *Report) groupRows() (rows []groupRow) {
	for _, g := range groupsOf(r.Findings) {
		row := groupRow{Name: g.name, Entry: g.String(), Title: title(&g.Finding), Found: r.foundText(&g.Finding)}
		for _, i := range g.members {
			f := &r.Findings[i]
			row.Findings = append(row.Findings, findingRow{f.ID, frequency(f), f.Command, pageName(i)})
		}
		rows = append(rows, row)
	}
	return rows
}

// title returns a sentence that says what went wrong in a failing finding.
func title(f *sweep.Finding) string {
	if f.IsLimit() {
		return "A run reached its limit of " + f.Example.Property + "."
	}
	return cmp.Or(f.Shown().Title(), f.ID)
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
		if r.pages[i], err = DrawFinding(context.Background(), s, &f, nil); err != nil {
			return err
		}
	}
	return nil
}

// FirstTimeline returns the timeline of the first finding, or nil if [Report.DrawFindings] has not drawn it.
func (r *Report) FirstTimeline() *timeline.Timeline { return r.pages[0] }
