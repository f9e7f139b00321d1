package main

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"ticketing/sim"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/report/timeline"
	"ticketing/sim/tool/sweep"
)

var errNoStacks = errors.New("--stacks: only a Go client that runs as a guest has goroutines; " +
	"use --client full or --client ./PACKAGE")

// stacksAt implements --stacks. It returns the goroutines of the clients that the violation in res is about, or of all
// clients at the end of a run without one. res is the result of file.
//
// The stacks come from another replay, which stops at that step, so taking them cannot change what is reported.
func stacksAt(s *sweep.Session, file *replay.File, res *sim.Result) (all []timeline.Stacks) {
	// A guest that has crashed cannot answer any more. Its report has the goroutine that failed, and the step before
	// has the others.
	for step := res.Step; step >= max(1, res.Step-1); step-- {
		all = nil
		collect := func(client int16, lines []string) {
			if res.Log == nil || slices.Contains(res.Log.Clients, client) {
				all = append(all, timeline.Stacks{Client: fmt.Sprint(client), Step: step, Lines: lines})
			}
		}
		_, _, _ = file.Replay(s, sim.Config{StepsMax: step, Stacks: collect}) // It leaves draws unused.
		if !slices.ContainsFunc(all, func(s timeline.Stacks) bool { return s.Lines == nil }) {
			break
		}
	}
	return all
}

func printStacks(w io.Writer, all []timeline.Stacks) {
	for _, s := range all {
		switch {
		case s.Lines == nil:
			fmt.Fprintf(w, "client %s has crashed by step %d, and has no goroutines\n", s.Client, s.Step)
		case len(s.Lines) == 0:
			fmt.Fprintf(w, "client %s has no goroutines after step %d\n", s.Client, s.Step)
		default:
			fmt.Fprintf(w, "the goroutines of client %s after step %d:\n", s.Client, s.Step)
		}
		for _, line := range s.Lines {
			fmt.Fprintln(w, "    "+line)
		}
	}
}
