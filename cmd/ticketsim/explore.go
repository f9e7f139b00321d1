package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"
	"time"

	"ticketing/checker/invariant"
	"ticketing/sim"
	"ticketing/sim/choice"
	"ticketing/sim/explore"
	"ticketing/sim/replay"
	"ticketing/sim/report"
	"ticketing/sim/report/timeline"
	"ticketing/sim/sweep"
)

type exploreCmd struct {
	Scope     string `placeholder:"NAME" help:"One scope (default: all). An unknown name lists them."`
	MaxStates int    `default:"50,000,000" placeholder:"N" help:"Visit at most N states (default ${default})."`
	MaxDepth  int    `default:"16,384" placeholder:"N" help:"Take no path beyond N steps (default ${default})."`
	Record    string `placeholder:"FILE" help:"Write the path to a violation as a new case."`
	Counters  bool   `help:"Print how large the search was."`
	JSON      bool   `name:"json" help:"Print one JSON object for each scope."`
}

func (c *exploreCmd) Run(t *tool) error {
	scopes, err := c.scopes()
	if err != nil {
		return err
	}
	for _, s := range scopes {
		if t.ctx.Err() == nil {
			err = errors.Join(err, c.explore(t, s))
		}
	}
	return errors.Join(err, context.Cause(t.ctx))
}

// scopes are those to explore, or what is wrong with the flags.
func (c *exploreCmd) scopes() ([]*explore.Scope, error) {
	var all []*explore.Scope
	var names []string
	for i := range explore.Scopes {
		s := &explore.Scopes[i]
		names = append(names, s.Name)
		if c.Scope == "" || c.Scope == s.Name {
			all = append(all, s)
		}
	}
	switch {
	case len(all) == 0:
		return nil, fmt.Errorf("--scope: unknown scope %q, not one of %s", c.Scope, strings.Join(names, ", "))
	case c.MaxStates < 1 || c.MaxStates > 1<<30:
		return nil, fmt.Errorf("--max-states: %d is not in 1..2^30", c.MaxStates)
	case c.MaxDepth < 1 || c.MaxDepth > explore.MaxDepth:
		return nil, fmt.Errorf("--max-depth: %d is not in 1..%d", c.MaxDepth, explore.MaxDepth)
	case c.Record != "" && c.Scope == "":
		return nil, errors.New("--record: needs --scope")
	case c.Record != "":
		if err := checkNew(c.Record); err != nil {
			return nil, fmt.Errorf("--record: %w", err)
		}
	}
	return all, nil
}

// exploration is the result of one scope.
type exploration struct {
	Scope    string  `json:"scope"`
	Complete bool    `json:"complete"` // every state was visited, and none is a violation
	Seconds  float64 `json:"seconds"`
	explore.Report
	Story   string `json:"story,omitempty"` // of the path to a violation
	Command string `json:"command,omitempty"`
}

// explore visits one scope and prints the result.
func (c *exploreCmd) explore(t *tool, s *explore.Scope) error {
	p, begin := s.Draw(&choice.Replay{}), time.Now()
	shown := t.begin(work{unit: "states of " + s.Name})
	newWorld := func() *sim.Cluster { return explore.NewLockstep(t.newCore) }
	x := exploration{Scope: s.Name, Report: explore.Run(newWorld, &p, explore.Options{
		StatesMax: c.MaxStates, DepthMax: c.MaxDepth,
		Panicked: explore.PanicFailure,
		Stop: func(states int) bool {
			shown.update(uint64(states), 0, "") // how many there are is not known
			return t.ctx.Err() != nil
		},
	})}
	shown.end()
	x.Seconds = time.Since(begin).Seconds()
	x.Complete = x.Violation == nil && x.Limit == explore.LimitNone
	var err error
	if x.Violation != nil {
		err = c.violation(t, &x)
	} else if !x.Complete {
		err = exitWith(statusUndecided, "%s: not all states were visited (%s)", x.Scope, x.reason())
	}
	if c.JSON {
		t.encode(&x)
	} else {
		x.print(t.out, c.Counters)
	}
	t.out.Flush() // the next scope may take long. tool.run reports a write error
	return err
}

// violation runs the path to a violation as an ordinary world, which must fail in the same way, and records it.
func (c *exploreCmd) violation(t *tool, x *exploration) error {
	v := x.Violation
	found := &replay.File{
		Scenario: x.Scope, Verdict: sim.Violation, Property: v.Property, Step: v.Step, Draws: v.Draws,
	}
	if invariant.IsAssumption(v.Property) {
		found.Verdict = sim.Assumption
	}
	failed := verdictError(found.Verdict, fmt.Sprintf("%s: %v of %s", x.Scope, found.Verdict, v.Property))
	if v.Property == explore.Livelock {
		return failed // such a path has no end: it is no run
	}
	session := sweep.NewSession(t.newRunner)
	_, res, diverged := found.Replay(session, sim.Config{StepsMax: v.Step + 1})
	if diverged != nil || !found.Expects(res) {
		return exitWith(statusTool, "%s: the search found a violation of %s, but its path ends with %v %s",
			x.Scope, v.Property, res.Verdict, res.Property)
	}
	x.Story = timeline.Of(session, found).Text() + report.Describe(&res)
	x.Command = report.Command("explore", "--scope", x.Scope, "--record", x.Scope+".replay")
	if c.Record == "" {
		return failed
	}
	found.Build, found.Comment = sim.Fingerprint(), x.Story
	x.Command = report.Command("run", c.Record)
	return errors.Join(failed, saveNew(c.Record, found))
}

func (x *exploration) reason() string {
	if x.Limit == explore.LimitStop {
		return string(x.Limit)
	}
	return fmt.Sprintf("limit: %v", x.Limit)
}

func (x *exploration) print(w io.Writer, counters bool) {
	verdict := "complete"
	switch {
	case x.Violation != nil:
		verdict = "violation of " + x.Violation.Property
	case !x.Complete:
		verdict = fmt.Sprintf("incomplete (%s)", x.reason())
	}
	number := report.FormatNumber
	fmt.Fprintf(w, "%s: %s, %s states in %.1f s\n", x.Scope, verdict, number(x.States), x.Seconds)
	if counters {
		fmt.Fprintf(w, "    %s steps, longest path %d steps, %s states/s\n",
			number(x.Steps), x.Depth, number(rate(x.States, time.Duration(x.Seconds*1e9))))
		fmt.Fprintf(w, "    %s states were left out: they are symmetric to others\n", number(x.Symmetric))
		fmt.Fprintf(w, "    digest %016x, probability of a missed state %.2g\n",
			x.Digest, float64(x.States)*float64(x.States)/math.Pow(2, 64))
	}
	if x.Story != "" {
		fmt.Fprint(w, x.Story)
	}
	if x.Command != "" {
		fmt.Fprintln(w, x.Command)
	}
}
