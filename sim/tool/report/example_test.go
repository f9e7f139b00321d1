package report_test

import (
	"context"
	"fmt"
	"log"
	"strings"

	"ticketing/sim/tool/report"
	"ticketing/sim/tool/sweep"
)

// This example sweeps 5 seeds and writes the summary for a CI job.
func Example() {
	total, err := sweep.Run(context.Background(), sweep.Options{
		Scenario: "calm",
		Seeds:    sweep.Range{To: 5},
		Workers:  1,
	})
	if err != nil {
		log.Fatal(err)
	}

	total.Build = 0 // It changes with every edit of the source.
	shards := []*sweep.Result{{Dir: "findings", Total: *total}}
	r := report.Report{Totals: []*report.Total{{Total: *total, Name: total.Label(), Shards: shards}}}
	var markdown strings.Builder
	if err := r.WriteSummary(&markdown); err != nil {
		log.Fatal(err)
	}
	firstSection, _, _ := strings.Cut(markdown.String(), "###")
	fmt.Print(firstSection)
	// Output:
	// ## Passed
	//
	// | directory | sweep | first seed | seeds | failed | code |
	// |---|---|---|---|---|---|
	// | findings | calm | 0 | 5 | 0 | build 0000000000000000 |
}
