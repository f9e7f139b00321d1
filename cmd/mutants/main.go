// Command mutants runs mutation tests on this module to measure how well our tests find bugs. It injects one bug at a
// time and checks that a simulation sweep or go test catches it. It requires the go command and must be run from inside
// the module.
//
//	mutants                  run the built-in mutants
//	mutants --dir DIR        run the mutants in DIR/*.patch (create them with git diff in the module root)
//	mutants --generic        generate small changes to the client's syntax tree, such as swapping an operator
//
// Each mutant is first tested with a sweep. If it survives, the command runs the tests of the mutated packages. Mutants
// labeled "policy" (see below) skip the sweep. A mutant that survives everything must be listed in survivors.txt with a
// reason. Clients compiled to WebAssembly are about 100 times slower than the core, so their mutants are tested with
// only 1% as many seeds.
//
// All mutants are compiled into one binary with go build -overlay, so the source tree is never modified. Each mutated
// function starts with a switch that selects the version to run. This technique is known as mutant schemata (Untch,
// Offutt and Harrold, 1993). A mutant that changes code outside function bodies needs a separate build, which takes a
// few seconds.
//
// # Built-in mutants
//
// The txtar archives in builtin/rules group mutants by client rule. Those in builtin/packages group the remaining
// mutants by package. Each file in an archive defines one mutant and consists of a header and one or more edits:
//
//	-- match-ignores-key --
//	# A grant for one key completes an acquire of another key.
//	# label: rule match
//	# scenario: byzantine
//	@ client/demux Machine.match
//	- if r.key != string(reply.Key) {
//	+ if r.key == "" {
//
// An edit starts with an "@" line naming a package and a top-level declaration. As in a diff, "-" marks old text, "+"
// marks new text, and a space marks context. The old text must occur exactly once in the declaration, ignoring white
// space and comments. An edit breaks whenever the code it quotes changes, so quote as little as possible and never
// quote a default value.
//
// Before compiling, the command checks that every edit still applies, even in mutants that are not selected. If any are
// stale, it prints their locations and exits. To run only this check, use --dry-run or go test ./cmd/mutants.
//
// # Headers
//
// The header, which is optional in a patch, starts with a one-line description of the bug. These fields may follow:
//
//   - label: what the mutant breaks; see below
//   - rule: the IDs of the rules whose implementation the mutant changes
//   - note: a remark, such as the reason for the label
//   - like: reports of similar bugs in other projects
//   - client: the client to sweep: core (the default), full, or ./package for another guest
//   - scenario: the scenario to sweep instead of the default
//   - scope: the scope in which the model checker must kill the mutant under --explore
//   - checks: checks that must also kill the mutant on their own in that scope, such as linearizability
//   - tests: the packages whose tests must kill the mutant; no sweep is run
//
// Choose the label by reading the protocol, not by observing what the checkers detect. Use the first that applies:
//
//   - other (the default): the bug is in a codec, the API, the I/O loop or the tooling rather than in request matching
//   - rule ID: the mutant breaks the given basic rule, which applies to every client
//   - guarantee ID: the mutant breaks the given invariant, or its stricter counterpart in our core's policy. Name a
//     policy rule only to show that a sweep enforces it
//   - policy: the mutant changes only behavior that the protocol leaves up to the client
//
// The label "legal" marks a change that the contract allows. These legal variants, defined in
// builtin/rules/legal.txtar, guard against false alarms: each must pass a sweep, without the policy checks unless its
// "checks" field names them.
//
// The exit status is 0 if every mutant has the expected outcome, 1 if any does not, 2 if an argument is invalid or a
// mutant cannot be run, 3 if no mutant is selected, and 130 after a signal.
package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path"
	"runtime"
	"strings"
	"time"

	"ticketing/cmd/internal/flags"
	"ticketing/cmd/internal/signals"
	"ticketing/sim/spec"

	"github.com/alecthomas/kong"
	"ticketing/sim/tool/output"
)

// options holds the flags that select mutants and limit the effort spent on each.
type options struct {
	Dir     string   `xor:"source" placeholder:"DIR" help:"Read the mutants from DIR/*.patch, the output of git diff."`
	Generic bool     `xor:"source" help:"Generate mutants of the core, or of package client with --only 'client/*'."`
	Only    []string `default:"*" placeholder:"GLOB" help:"Select mutants by name, or functions with --generic."`
	Client  string   `placeholder:"CLIENT" help:"Select the mutants of one client: core, full or ./package."`
	Label   []label  `enum:"rule,guarantee,policy,legal,other" help:"Select mutants by label: ${enum}."`

	Ranges int `default:"3" placeholder:"N" help:"Sweep N seed ranges per mutant (default ${default})."`
	Seeds  int `placeholder:"N" help:"Run at most N seeds per range (default 50000, and 3000 with --generic)."`
	Jobs   int `placeholder:"N" help:"Run N mutants in parallel (default: one per CPU)."`

	Checks    []string `placeholder:"LIST" help:"Sweep with only these checks, skip go test, and list kills by rule."`
	Min       int      `default:"100" placeholder:"PERCENT" help:"With --checks, the minimum kill rate."`
	Reproduce bool     `help:"Verify that the command printed by each sweep reproduces its failure."`
	Explore   bool     `help:"Run only the model checker, on mutants that specify a scope."`
	DryRun    bool     `xor:"check" help:"Only check that all mutants apply and all known survivors exist."`
	Compile   bool     `xor:"check" help:"Like --dry-run, but also compile the selected mutants."`

	All   bool   `help:"List all mutants, not only the hardest to kill."`
	Table string `placeholder:"FILE" help:"Also write the list of all mutants to this new file."`

	checks *spec.Checks // parsed from Checks; nil if that flag is absent
}

// These errors have dedicated exit statuses.
var (
	errFellShort = errors.New("mutation testing failed")
	errNoMutant  = errors.New("no mutant matches --only, --client and --label")
)

func main() {
	var o options
	description := kong.Description("Injects bugs and checks that they are caught; see go doc ./cmd/mutants.")
	_, err := flags.Parse(kong.Must(&o, description), os.Args[1:])
	ctx, _ := signal.NotifyContext(context.Background(), signals.Shutdown()...)
	if err == nil {
		err = o.run(ctx)
	}
	if err == nil {
		return
	}

	fmt.Fprintln(os.Stderr, "mutants:", cmp.Or(context.Cause(ctx), err))
	switch {
	case ctx.Err() != nil:
		os.Exit(130)
	case errors.Is(err, errFellShort):
		os.Exit(1)
	case errors.Is(err, errNoMutant):
		os.Exit(3)
	}
	os.Exit(2)
}

// Validate is called by kong to check the flags. It also fills in computed defaults.
func (o *options) Validate() error {
	o.Jobs = cmp.Or(o.Jobs, runtime.GOMAXPROCS(0))
	if o.Generic {
		o.Seeds = cmp.Or(o.Seeds, 3000) // Use fewer seeds, because one in five generic mutants survives all of them.
	}
	o.Seeds = cmp.Or(o.Seeds, 50_000)

	if o.Checks != nil {
		o.checks = new(spec.Checks)
		if err := o.checks.UnmarshalText([]byte(strings.Join(o.Checks, ","))); err != nil {
			return fmt.Errorf("--checks: %w", err)
		}
	}
	for _, pattern := range o.Only {
		if _, err := path.Match(pattern, ""); err != nil {
			return fmt.Errorf("--only: %w", err)
		}
	}
	switch {
	case min(o.Ranges, o.Seeds, o.Jobs) < 1:
		return errors.New("--ranges, --seeds and --jobs must be positive")
	case o.Min < 0 || o.Min > 100:
		return errors.New("--min must be between 0 and 100")
	case o.Explore && (o.Generic || o.Reproduce || o.Checks != nil):
		return errors.New("--explore cannot be combined with --generic, --reproduce or --checks")
	}
	return nil
}

// progressInterval is the minimum time between progress messages.
const progressInterval = 30 * time.Second

// run runs the selected mutants and prints the results table. If interrupted, it prints the results so far.
func (o *options) run(ctx context.Context) error {
	m, err := openModule(ctx)
	if err != nil {
		return err
	}
	if err := m.checkUpToDate(o.Dir); err != nil || o.DryRun {
		return err
	}
	if o.Compile {
		return m.checkCompiles(ctx, o, os.Stderr)
	}
	if o.Table != "" { // Create the file first, so that a bad path does not waste a long run.
		if err := output.Reserve(o.Table); err != nil {
			return fmt.Errorf("--table: %w", err)
		}
	}

	t := table{options: o}
	printed := time.Now()
	err = m.run(ctx, o, func(r result, total int) {
		t.rows = append(t.rows, r)
		if r.needsAttention() { // Report problems immediately, because a run can take hours.
			fmt.Fprintf(os.Stderr, "%s: %s\n", r.name, r.describe())
		}
		if time.Since(printed) > progressInterval {
			printed = time.Now()
			fmt.Fprintf(os.Stderr, "%d of %d mutants, %d survived\n", len(t.rows), total, t.count(survived))
		}
	})
	if len(t.rows) > 0 {
		t.print(signals.Output(ctx, os.Stdout, os.Stderr), o.All)
	}
	if o.Table != "" {
		var text bytes.Buffer
		t.print(&text, true)
		err = cmp.Or(err, output.WriteBytes(o.Table, text.Bytes()))
	}
	return cmp.Or(err, t.verdict())
}
