package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ticketing/sim"
	"ticketing/sim/adapter/host"
	"ticketing/sim/spec"
	"ticketing/sim/tool/exit"
	"ticketing/sim/tool/explore"
	"ticketing/sim/tool/output"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/report"
	"ticketing/sim/tool/session"
)

type exploreCmd struct {
	Scope string `xor:"scope" placeholder:"NAME" help:"Check only this scope; see 'ticketsim list scopes'."`
	All   bool   `xor:"scope" help:"Check the large scopes too."`

	Record string `xor:"record" placeholder:"FILE" help:"Save the counterexample as a new replay file."`
	HTML   string `xor:"html" name:"html" placeholder:"FILE" help:"Write the counterexample as an HTML page."`
	Out    string `xor:"record,html" placeholder:"DIR" help:"Save counterexamples as SCOPE.replay and SCOPE.html."`

	Checks      []string `sep:"none" placeholder:"LIST" help:"${checks}"`
	Clients     string   `placeholder:"N" help:"Run 1 to 4 clients (default: set by the scope)."`
	Calls       string   `placeholder:"N" help:"Make 1 to 4 concurrent calls per client (default: set by the scope)."`
	FaultBudget string   `placeholder:"N" help:"Set each of the scope's fault budgets to N, from 0 to 8."`

	Jobs      jobsFlag `placeholder:"N" help:"Search on N threads (default: one per CPU)."`
	MaxStates int      `default:"${states}" placeholder:"N" help:"Visit at most N states (default ${default})."`
	MaxDepth  int      `default:"${depth}" placeholder:"N" help:"Limit paths to N steps (default ${default})."`

	Stats bool `help:"Print search statistics."`
	JSON  bool `name:"json" help:"Print one JSON object per scope, plus one for totals unless --scope is set."`
}

// Run implements "ticketsim explore".
func (c *exploreCmd) Run(t *tool) error {
	given, err := c.spec()
	if err = cmp.Or(c.validate(), err); err != nil {
		return err
	}
	scopes := c.scopes()
	if err := c.prepareOutputs(t, scopes); err != nil {
		return err
	}

	s := session.New(session.Debuggable(t.core))
	defer s.Close()
	total := explorationTotal{Scopes: len(scopes), Skipped: len(explore.Scopes()) - len(scopes)}
	for _, scope := range scopes {
		if t.ctx.Err() != nil {
			break
		}
		given.Scenario = scope
		if pageErr := removePage(c.files(scope).html); pageErr != nil {
			return errors.Join(err, pageErr)
		}
		x, searchErr := c.search(t, s, given)
		if x != nil {
			err = errors.Join(err, c.conclude(t, s, x))
			c.print(t, x)
		}
		if searchErr != nil {
			return errors.Join(err, searchErr)
		}
		total.add(x)
	}
	if c.Scope == "" {
		c.print(t, &total)
	}
	return errors.Join(err, context.Cause(t.ctx))
}

// validate checks the scope, limit and output flags. The spec method checks the rest.
func (c *exploreCmd) validate() error {
	switch names := explore.Scopes(); {
	case c.Scope != "" && !slices.Contains(names, c.Scope):
		return fmt.Errorf("--scope: unknown scope %q, not one of %s", c.Scope, strings.Join(names, ", "))
	case c.Scope == "" && (c.Record != "" || c.HTML != ""):
		return errors.New("--record and --html need --scope; for several scopes, use --out")
	}
	return cmp.Or(
		checkRange("--max-states", c.MaxStates, 1, 1<<30),
		checkRange("--max-depth", c.MaxDepth, 1, explore.MaxDepth))
}

// settings returns the explicitly set flags that must be recorded in a replay file.
func (c *exploreCmd) settings() []spec.Setting {
	return slices.DeleteFunc([]spec.Setting{
		{Name: "checks", Value: strings.Join(c.Checks, ",")},
		{Name: "clients", Value: c.Clients},
		{Name: "calls", Value: c.Calls},
		{Name: "fault-budget", Value: c.FaultBudget},
	}, func(s spec.Setting) bool { return s.Value == "" })
}

// spec validates and returns the settings.
func (c *exploreCmd) spec() (s sim.Spec, err error) {
	for _, given := range c.settings() {
		if err := s.Set(given.Name, given.Value); err != nil {
			return s, fmt.Errorf("--%s: %w", given.Name, err)
		}
	}
	return s, nil
}

// scopes returns the scopes to check.
func (c *exploreCmd) scopes() []string {
	switch {
	case c.Scope != "":
		return []string{c.Scope}
	case c.All:
		return explore.Scopes()
	}
	return slices.DeleteFunc(explore.Scopes(), explore.IsLarge)
}

// files returns the files in which to save the given scope's counterexample.
func (c *exploreCmd) files(scope string) runFiles {
	if c.Out == "" {
		return runFiles{record: c.Record, html: c.HTML}
	}
	name := filepath.Join(c.Out, scope)
	return runFiles{record: name + ".replay", html: name + ".html", replacesRecord: isRecordOf(scope, name+".replay")}
}

// isRecordOf reports whether the named file holds an earlier counterexample for a scope. To protect unrelated files,
// --out overwrites no other.
func isRecordOf(scope, name string) bool {
	if output.IsStream(name) {
		return false
	}
	earlier, err := replay.Load(name)
	return err == nil && earlier.Scenario == scope
}

// removePage deletes the HTML page left by an earlier search, so that it is not mistaken for a new result. It does
// nothing if name is empty or the file was not generated by "ticketsim explore".
func removePage(name string) error {
	if output.IsStream(name) { // Reading it could block.
		return nil
	}
	head, _ := readFile(name, 4096)
	isOurs := bytes.Contains(head, []byte(`<meta name="generator" content="ticketsim">`))
	isOfScope := bytes.Contains(head, []byte("<title>scope "))
	if !isOurs || !isOfScope {
		return nil
	}
	if err := output.Remove(name); err != nil {
		return fmt.Errorf("cannot remove the earlier page: %w", err)
	}
	return nil
}

// prepareOutputs verifies that counterexamples can be saved, so that a bad path fails before a long search starts.
func (c *exploreCmd) prepareOutputs(t *tool, scopes []string) error {
	recordFlag, htmlFlag := "--record", "--html"
	if c.Out != "" {
		recordFlag, htmlFlag = "--out", "--out"
		if err := os.MkdirAll(c.Out, 0o777); err != nil {
			return fmt.Errorf("--out: %w", err)
		}
	}
	for _, scope := range scopes {
		files := c.files(scope)
		if err := t.checkOutputs(nil,
			outputFlag{flag: recordFlag, name: files.record, isNew: !files.replacesRecord},
			outputFlag{flag: htmlFlag, name: files.html},
		); err != nil {
			return err
		}
	}
	return nil
}

// search model-checks one scope. After an error, the exploration is nil unless it has a violation.
func (c *exploreCmd) search(t *tool, s *session.Session, scope sim.Spec) (*exploration, error) {
	size, err := explore.SizeOf(scope)
	if err != nil {
		return nil, err
	}

	start := time.Now()
	progress := t.begin(work{unit: "states of " + scope.Scenario})
	defer progress.end()
	result, err := s.Explore(scope, explore.Options{
		Workers:   c.Jobs.workers(),
		StatesMax: c.MaxStates,
		DepthMax:  c.MaxDepth,
		Stop: func(states int) bool {
			progress.update(uint64(states), 0, "") // the total is unknown
			return t.ctx.Err() != nil
		},
	})
	if host.Reached(err) {
		err = fmt.Errorf("%s: %w", scope.Scenario, err)
	} else if err != nil {
		err = exit.With(exit.Internal, "%s: %v", scope.Scenario, err)
	}
	if err != nil && result.Violation == nil {
		return nil, err
	}
	return &exploration{
		Scope:      scope.Scenario,
		Complete:   result.Complete(),
		Seconds:    time.Since(start).Seconds(),
		Report:     result,
		Bounds:     size,
		Checked:    checksOf(scope.Checks),
		Time:       searchedInstants,
		Goal:       explore.Goal(scope.Scenario),
		CannotFail: idsOf(scope.Checks.Invariants() & explore.CannotFail),
		Reached:    reachOf(result.Rules),
		Collision:  result.CollisionProbability(),
		spec:       scope,
		stats:      c.Stats,
	}, err
}

// conclude adds the counterexample, if any, to x, and returns the error that sets the exit status.
func (c *exploreCmd) conclude(t *tool, s *session.Session, x *exploration) error {
	v := x.Violation
	switch {
	case x.Complete:
		return nil
	case v == nil:
		return exit.With(exit.Unknown, "%s: %s", x.Scope, x.whyUnknown())
	}

	t.announcer().Found(v.ID(), "scope "+x.Scope, c.command(x.Scope))
	files := c.files(x.Scope)
	r := session.Request{
		Seen: new(v.Recording(x.spec)), Confirm: true, Shrink: 1, Record: files.record != "", Page: files.html != "",
		Print: t.showPrint,
	}
	o, err := t.investigate(s, r, "replaying the counterexample")
	if !session.Reproducible(&o.Result) { // Unlike a seed, the path still shows what led to the violation.
		r.Seen.Result.Evidence = append(r.Seen.Result.Evidence,
			"this path passes when replayed in isolation; check for memory that the cores leak or share")
		r.Confirm, r.Shrink = false, 0
		o, err = t.investigate(s, r, "replaying the counterexample")
	}
	// The replay may be more specific, for example by detecting a bad copy of the core.
	v.Property, v.Verdict = o.Result.Property, o.Result.Verdict

	var text strings.Builder
	o.Command = c.command(x.Scope)
	err = errors.Join(err, files.write(t, &o), (&runReport{outcome: &o}).printDetails(&text))
	x.Counterexample, x.Command = text.String(), o.Command
	return errors.Join(x.failure(), err)
}

// command returns the command that searches a scope again, with the same bounds, checks and limits.
func (c *exploreCmd) command(scope string) string {
	args := []string{"explore", "--scope", scope}
	for _, s := range c.settings() {
		args = append(args, "--"+s.Name, s.Value)
	}
	if c.MaxStates != explore.DefaultStates {
		args = append(args, "--max-states", fmt.Sprint(c.MaxStates))
	}
	if c.MaxDepth != explore.MaxDepth {
		args = append(args, "--max-depth", fmt.Sprint(c.MaxDepth))
	}
	return report.Command(args...)
}

func (c *exploreCmd) print(t *tool, result interface{ print(*tool) }) {
	if c.JSON {
		t.encode(result)
	} else {
		result.print(t)
	}
	t.out.Flush() // the next scope may take a while; tool.run reports write errors
}
