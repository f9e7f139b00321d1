// Command scorecard generates sim/drivers/SCORECARD.md and its chart. Run it from the root of the module:
//
//	go run ./cmd/internal/scorecard [-check]
//
// It builds and sweeps each driver, replays its defects, and runs the benchmark of availability for the drivers and for
// our own clients. The directory of a driver has these files:
//
//	build, run            scripts that build and start it
//	about.md              a paragraph on the client
//	known.txt             the violations that have been investigated; see spec.Known
//	defects/NAME.md       a title, what a caller sees, what it assumes of the server, whether it shows in real time
//	defects/NAME.replay   a shrunk run that shows the defect
//
// The exit status is 1, and nothing is written, if a run fails in a way that is not known or a replay file no longer
// shows its defect. With -check it is also 1 if the page would change in anything but its counts of seeds and its
// section on availability; that comparison ignores what only one seed has broken or exercised. The status is 2 if a
// client cannot be tested or measured.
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
)

const (
	driversDir = "sim/drivers"
	pageFile   = driversDir + "/SCORECARD.md"
	chartFile  = driversDir + "/availability.svg"
	seeds      = 300 // of each driver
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

// run writes or checks the page, and returns the reasons for status 1.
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
		if !entry.IsDir() || entry.Name() == "examples" {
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
		return nil, errors.Join(os.WriteFile(pageFile, page, 0o666), os.WriteFile(chartFile, chart, 0o666))
	}
	old, err := os.ReadFile(pageFile)
	if changes := compare(old, page); err == nil && changes != "" {
		problems = append(problems, changes+"If the change is intended, run .ci/regenerate scorecard")
	}
	return problems, err
}
