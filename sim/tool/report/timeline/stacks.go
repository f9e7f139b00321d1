package timeline

import (
	"fmt"
	"io"
	"slices"

	"ticketing/sim"
	"ticketing/sim/tool/replay"
)

// Stacks holds a guest client's goroutine stack traces.
type Stacks struct {
	Client string   `json:"client"`
	Step   int64    `json:"step"`  // the stacks were captured after this step
	Lines  []string `json:"lines"` // nil if the client has crashed
}

// StacksAt replays a file, which ends with res, and returns the goroutine stacks of the clients involved in the
// violation. If there is no violation, it returns every client's stacks at the end of the run.
//
// The stacks get a replay of their own, so collecting them cannot affect the reported run.
func StacksAt(runner replay.Runner, file *replay.File, res *sim.Result) (all []Stacks, err error) {
	// A client that crashed in the failing step cannot dump its stacks, so try again one step earlier. The stack of the
	// crashing goroutine is already in the crash report.
	for step := res.Step; step >= max(1, res.Step-1); step-- {
		all = nil
		collect := func(client int16, lines []string) {
			if res.Log == nil || slices.Contains(res.Log.Clients, client) {
				all = append(all, Stacks{Client: fmt.Sprint(client), Step: step, Lines: lines})
			}
		}
		_, err = file.Replay(runner, sim.Config{StepsMax: step, Stacks: collect})
		if err != nil || !slices.ContainsFunc(all, func(s Stacks) bool { return s.Lines == nil }) {
			break
		}
	}
	return all, err
}

// WriteStacks writes t.Stacks as text, and ignores write errors.
func (t *Timeline) WriteStacks(w io.Writer) {
	for _, s := range t.Stacks {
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
