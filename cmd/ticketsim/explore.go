package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"ticketing/sim/explore"
	"ticketing/sim/report"
	"ticketing/sim/report/timeline"
	"ticketing/sim/sweep"
)

type exploreCmd struct {
	Scope     string `placeholder:"NAME" help:"Check only this scope (default: all)."`
	MaxStates int    `default:"50,000,000" placeholder:"N" help:"Visit at most N states (default ${default})."`
	MaxDepth  int    `default:"16,384" placeholder:"N" help:"Limit paths to N steps (default ${default})."`
	Record    string `placeholder:"FILE" help:"Save the counterexample as a new replay file."`
	Stats     bool   `help:"Print search statistics."`
	JSON      bool   `name:"json" help:"Print one JSON object for each scope."`
}

func (c *exploreCmd) Run(t *tool) error {
	scopes, err := c.scopes()
	if err != nil {
		return err
	}
	if err := t.checkOutputs(nil, output{flag: "--record", name: c.Record, isNew: true}); err != nil {
		return err
	}
	for _, s := range scopes {
		if t.ctx.Err() == nil {
			err = errors.Join(err, c.explore(t, s))
		}
	}
	return errors.Join(err, context.Cause(t.ctx))
}

// scopes validates the flags and returns the scopes to check.
func (c *exploreCmd) scopes() ([]string, error) {
	names := explore.Scopes()
	switch {
	case c.Scope != "" && !slices.Contains(names, c.Scope):
		return nil, fmt.Errorf("--scope: unknown scope %q, not one of %s", c.Scope, strings.Join(names, ", "))
	case c.MaxStates < 1 || c.MaxStates > 1<<30:
		return nil, fmt.Errorf("--max-states: %d is not in 1..2^30", c.MaxStates)
	case c.MaxDepth < 1 || c.MaxDepth > explore.MaxDepth:
		return nil, fmt.Errorf("--max-depth: %d is not in 1..%d", c.MaxDepth, explore.MaxDepth)
	case c.Record != "" && c.Scope == "":
		return nil, errors.New("--record: needs --scope")
	}

	if c.Scope != "" {
		names = []string{c.Scope}
	}
	return names, nil
}

// exploration is the result of one scope.
type exploration struct {
	Scope    string  `json:"scope"`
	Complete bool    `json:"complete"` // every state was visited, and none is a violation
	Seconds  float64 `json:"seconds"`
	explore.Report
	Counterexample string `json:"counterexample,omitempty"` // the trace of the violation, as text
	Command        string `json:"command,omitempty"`
}

// explore model-checks one scope and prints the result.
func (c *exploreCmd) explore(t *tool, scope string) error {
	start := time.Now()
	progress := t.begin(work{unit: "states of " + scope})
	result, err := explore.Run(scope, explore.Options{
		Core:      t.newCore,
		StatesMax: c.MaxStates,
		DepthMax:  c.MaxDepth,
		Stop: func(states int) bool {
			progress.update(uint64(states), 0, "") // the total is unknown
			return t.ctx.Err() != nil
		},
	})
	progress.end()
	if err != nil {
		return err
	}

	x := exploration{Scope: scope, Seconds: time.Since(start).Seconds(), Report: result}
	x.Complete = x.Violation == nil && x.Limit == explore.LimitNone
	if x.Violation != nil {
		err = c.violation(t, &x)
	} else if !x.Complete {
		err = exitWith(statusUnknown, "%s: not all states were visited (%s)", x.Scope, x.reason())
	}

	if c.JSON {
		t.encode(&x)
	} else {
		x.print(t.out, c.Stats)
	}
	t.out.Flush() // the next scope may take a while; tool.run reports write errors
	return err
}

// violation adds the counterexample to x, saves it if requested, and returns the error that sets the exit status.
func (c *exploreCmd) violation(t *tool, x *exploration) error {
	v := x.Violation
	failed := verdictError(v.Verdict(), fmt.Sprintf("%s: %v of %s", x.Scope, v.Verdict(), v.Property))
	if v.Property == explore.Livelock {
		return failed // an infinite run cannot be replayed
	}

	session := sweep.NewSession(t.core)
	defer session.Close()
	file, res, err := v.Replay(session)
	if err != nil {
		return exitWith(statusInternal, "%s: %v", x.Scope, err)
	}

	x.Counterexample = timeline.Of(session, file).Text() + report.Describe(&res)
	x.Command = report.Command("explore", "--scope", x.Scope, "--record", x.Scope+".replay")
	if c.Record == "" {
		return failed
	}

	file.Build = session.Build()
	file.Comment = x.Counterexample
	x.Command = report.Command("run", c.Record)
	return errors.Join(failed, saveNew(c.Record, file))
}

func (x *exploration) reason() string {
	if x.Limit == explore.LimitStop {
		return string(x.Limit)
	}
	return fmt.Sprintf("limit: %v", x.Limit)
}

func (x *exploration) print(w io.Writer, stats bool) {
	verdict := "complete"
	switch {
	case x.Violation != nil:
		verdict = "violation of " + x.Violation.Property
	case !x.Complete:
		verdict = fmt.Sprintf("incomplete (%s)", x.reason())
	}

	number := report.FormatNumber
	fmt.Fprintf(w, "%s: %s, %s states in %.1f s\n", x.Scope, verdict, number(x.States), x.Seconds)
	if stats {
		fmt.Fprintf(w, "    %s steps, longest path %d steps, %s states/s\n",
			number(x.Steps), x.Depth, number(rate(x.States, time.Duration(x.Seconds*1e9))))
		fmt.Fprintf(w, "    %s steps pruned by symmetry reduction\n", number(x.Symmetric))
		fmt.Fprintf(w, "    digest %016x, fingerprint collision probability %.2g\n",
			x.Digest, float64(x.States)*float64(x.States)/(1<<65))
	}
	fmt.Fprint(w, x.Counterexample)
	if x.Command != "" {
		fmt.Fprintln(w, x.Command)
	}
}
