// Command scorecard generates sim/drivers/SCORECARD.md and its chart. Run it from the root of the module:
//
//	go run ./cmd/internal/scorecard [-check]
//
// The command builds each driver, tests it with a sweep, and replays its known defects. It also runs the availability
// benchmark on the drivers and on our own clients. Each driver's directory contains:
//
//	build, run            scripts that build and start the driver
//	about.md              a short description of the client
//	known.txt             violations that have been investigated; see spec.Known
//	defects/NAME.replay   a shrunk run that reproduces a defect
//
// Clients can share a defect, so each defect is described once, in sim/drivers/defects/NAME.md. That file gives its
// title, symptom, cause, server assumptions and real-time reproduction.
//
// If a sweep finds a new failure or a replay file no longer reproduces its defect, scorecard writes nothing and exits
// with status 1. If a client cannot be tested or benchmarked, the status is 2.
//
// With -check, scorecard also exits with status 1 if the existing page is out of date. The comparison ignores results
// that tend to fluctuate: seed counts, the Availability section, and verdicts based on a single seed.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path"

	"ticketing/cmd/internal/signals"
	"ticketing/sim/tool/output"
)

const (
	driversDir = "sim/drivers"
	defectsDir = driversDir + "/defects"
	pageFile   = driversDir + "/SCORECARD.md"
	chartFile  = driversDir + "/availability.svg"
	seeds      = 300 // seeds to sweep per driver
)

func main() {
	check := flag.Bool("check", false, "compare with the existing page instead of writing it")
	flag.Parse()
	if flag.NArg() > 0 {
		flag.Usage()
		os.Exit(2)
	}

	ctx, stop := signal.NotifyContext(context.Background(), signals.Shutdown()...)
	problems, err := run(ctx, *check)
	stop()
	for _, p := range problems {
		fmt.Println(p)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "scorecard:", err)
		os.Exit(2)
	}
	if len(problems) > 0 {
		os.Exit(1)
	}
}

// run writes or checks the page. If it returns any problems, the command exits with status 1.
func run(ctx context.Context, check bool) (problems []string, err error) {
	entries, err := os.ReadDir(driversDir)
	if err != nil {
		return nil, errors.Join(err, errors.New("run this command from the root of the module"))
	}
	clients, err := benchOurs(ctx)
	if err != nil {
		return nil, err
	}
	var drivers []*driver
	for _, entry := range entries {
		if !entry.IsDir() || entry.Name() == "examples" || entry.Name() == path.Base(defectsDir) {
			continue
		}
		fmt.Fprintln(os.Stderr, "testing", entry.Name())
		d, err := testDriver(ctx, path.Join(driversDir, entry.Name()))
		if err != nil {
			return problems, fmt.Errorf("%s: %w", entry.Name(), err)
		}
		drivers = append(drivers, d)
		clients = append(clients, d.benchmark)
		problems = append(problems, d.problems...)
	}
	if len(problems) > 0 {
		return problems, nil
	}

	page, err := render(drivers, clients)
	if err != nil {
		return nil, err
	}
	if !check {
		chart, err := renderChart(clients)
		if err != nil {
			return nil, err
		}
		return nil, errors.Join(output.WriteBytes(pageFile, page), output.WriteBytes(chartFile, chart))
	}
	old, err := os.ReadFile(pageFile)
	if changes := compare(old, page); err == nil && changes != "" {
		problems = append(problems, changes+"If the change is intended, run .ci/regenerate scorecard")
	}
	return problems, err
}
