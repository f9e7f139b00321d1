package main

import (
	"bytes"
	"context"
	_ "embed"
	"fmt"
	"math"
	"os"
	"runtime"
	"strings"
	"text/template"

	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/adapter/wasm"
	"ticketing/sim/tool/bench"
)

// A benchmark holds the results of "ticketsim bench" for one client.
type benchmark struct {
	Name string
	Rows []bench.Row
}

func runBenchmark(ctx context.Context, name string, a *adapter.Adapter) (benchmark, error) {
	rows, err := bench.Run(ctx, bench.Options{Adapter: a, Workers: runtime.GOMAXPROCS(0)})
	return benchmark{Name: name, Rows: rows}, err
}

// benchOurs benchmarks this repository's clients. The first result is the core's, which serves as the baseline.
func benchOurs(ctx context.Context) ([]benchmark, error) {
	var all []benchmark
	for _, c := range []struct{ name, guest string }{{"core", ""}, {"full", "full"}, {"example", "./sim/example"}} {
		fmt.Fprintln(os.Stderr, "measuring", c.name)
		a := core.Default
		if c.guest != "" {
			var err error
			if a, err = wasm.Build(ctx, c.guest); err != nil {
				return nil, fmt.Errorf("%s: %w", c.name, err)
			}
		}
		b, err := runBenchmark(ctx, c.name, a)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", c.name, err)
		}
		all = append(all, b)
	}
	return all, nil
}

// Table returns the table that "ticketsim bench" prints.
func (b benchmark) Table() (string, error) {
	var table strings.Builder
	err := bench.WriteTable(&table, b.Rows)
	return table.String(), err
}

// aheadBelow is the threshold for marking another client as "ahead", as a fraction of our own client's failure rate.
// The margin is wide because failures are rare, so a rate measured over eight seeds is noisy.
const aheadBelow = 0.5

// Against returns the table cell that compares b with our client during outage i.
func (b benchmark) Against(ours benchmark, i int) string {
	r := &b.Rows[i]
	switch {
	case r.Hung > 0: // Hung callers stop making calls, so a low failure rate would be misleading.
		return "calls hang"
	case r.NoLockPercent() >= aheadBelow*ours.Rows[i].NoLockPercent():
		return ""
	case len(r.Broken) > 0:
		return "ahead, but **breaks** `" + strings.Join(r.Broken, "`, `") + "`"
	}
	return "ahead"
}

//go:embed chart.svg.tmpl
var chartText string

var chartTemplate = template.Must(template.New("chart").Parse(chartText))

// Chart layout, in pixels. The chart has two side-by-side panels, each with one group of bars per outage.
const (
	chartTop   = 84  // below the legend and the titles
	panelLeft  = 120 // to the right of the outage names
	panelWidth = 400
	barMax     = 270 // leaves room in the panel for the label
	barPitch   = 12
	groupGap   = 10
)

// colors is the colorblind-safe Okabe-Ito palette.
var colors = [...]string{"#0072b2", "#56b4e9", "#009e73", "#e69f00", "#d55e00", "#cc79a7", "#f0e442", "#000000"}

// A mark is a chart element: a piece of text or a labeled bar.
type mark struct {
	X, Y, Width int
	Color, Text string
	Hatched     bool
}

// End returns the x coordinate of the bar's right edge.
func (m mark) End() int { return m.X + m.Width }

// panels describes the two halves of the chart.
var panels = [...]struct {
	title, format string
	value         func(*bench.Metrics) float64
}{
	{"acquires that got no lock (lower is better)", "%.1f%%", (*bench.Metrics).NoLockPercent},
	{"grants per second (higher is better)", "%.1f", (*bench.Metrics).GrantsPerSecond},
}

// renderChart returns an SVG bar chart that compares the clients.
func renderChart(clients []benchmark) ([]byte, error) {
	var legend, titles, outages, bars []mark
	groupTop := func(outage int) int { return chartTop + outage*(len(clients)*barPitch+groupGap) }
	for i, r := range clients[0].Rows {
		outages = append(outages, mark{X: panelLeft, Y: groupTop(i) + len(clients)*barPitch/2, Text: r.Outage})
	}
	for c, client := range clients {
		legend = append(legend, mark{X: panelLeft + c*110, Color: colors[c%len(colors)], Text: client.Name})
	}

	for p, panel := range &panels {
		left := panelLeft + p*panelWidth
		titles = append(titles, mark{X: left, Y: chartTop, Text: panel.title})
		longest := largest(clients, panel.value)
		for c, client := range clients {
			for i, r := range client.Rows {
				value := panel.value(&r.Metrics)
				label := fmt.Sprintf(panel.format, value)
				if r.Hung > 0 {
					label += fmt.Sprintf(", %d calls hang", r.Hung)
				}
				bars = append(bars, mark{
					X: left, Y: groupTop(i) + c*barPitch, Width: max(1, int(math.Round(barMax*value/longest))),
					Color: legend[c].Color, Text: label, Hatched: len(r.Broken) > 0,
				})
			}
		}
	}

	var b bytes.Buffer
	err := chartTemplate.Execute(&b, map[string]any{
		"Width": panelLeft + len(panels)*panelWidth, "Height": groupTop(len(outages)), "Left": panelLeft,
		"Legend": legend, "Titles": titles, "Outages": outages, "Bars": bars,
	})
	return b.Bytes(), err
}

// largest returns the maximum of value over all clients and outages. The result is at least 1.
func largest(clients []benchmark, value func(*bench.Metrics) float64) float64 {
	found := 1.0
	for _, client := range clients {
		for _, r := range client.Rows {
			found = max(found, value(&r.Metrics))
		}
	}
	return found
}
