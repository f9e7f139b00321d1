package main

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"ticketing/sim"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/report/timeline"
	"ticketing/sim/tool/session"
)

var errNoStacks = errors.New("--stacks: goroutine stacks are available only for Go guests; " +
	"use --client full or --client ./PACKAGE")

// stacksAt implements --stacks. Given a replay file and its result, it returns the goroutine stacks of the clients
// involved in the violation. If there is no violation, it returns every client's stacks at the end of the run.
//
// The stacks are collected in a separate replay, so collecting them cannot affect the reported result.
func stacksAt(s *session.Session, file *replay.File, res *sim.Result) (all []timeline.Stacks, err error) {
	// A client that crashed in the failing step cannot dump its stacks, so try again one step earlier. The stack of the
	// crashing goroutine is already in the crash report.
	for step := res.Step; step >= max(1, res.Step-1); step-- {
		all = nil
		collect := func(client int16, lines []string) {
			if res.Log == nil || slices.Contains(res.Log.Clients, client) {
				all = append(all, timeline.Stacks{Client: fmt.Sprint(client), Step: step, Lines: lines})
			}
		}
		_, err = file.Replay(s, sim.Config{StepsMax: step, Stacks: collect}) // Stops early; ignore the result.
		if err != nil || !slices.ContainsFunc(all, func(s timeline.Stacks) bool { return s.Lines == nil }) {
			break
		}
	}
	return all, err
}

func printStacks(w io.Writer, all []timeline.Stacks) {
	for _, s := range all {
		switch {
		case s.Lines == nil:
			fmt.Fprintf(w, "client %s crashed in or before step %d and has no goroutines\n", s.Client, s.Step)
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
