// Command mutants does mutation testing of this module: it injects bugs, one at a time, and checks that a sweep or go
// test fails. The result shows how much a clean sweep is worth. It needs the go command, and a working directory inside
// the module.
//
//	mutants                  the built-in mutants
//	mutants --dir DIR        your own: each DIR/*.patch is the output of git diff, run in the module root
//	mutants --generic        small generated changes to the client's syntax tree, such as a different operator
//
// A mutant is swept first. If it survives, the tests of the packages that it changes are run. One that only changes
// policy goes straight to the tests. A mutant that nothing kills must be listed, with a reason, in survivors.txt.
// A guest runs about a hundred times slower than the core, so its mutants get a hundredth of --seeds.
//
// All mutants are compiled into one binary with go build -overlay, so the source tree is never modified. Each mutated
// function starts with a switch that calls the variant of the selected mutant (mutant schemata: Untch, Offutt and
// Harrold, 1993). A mutant that changes more than function bodies needs a build of its own, which takes a few seconds.
//
// # Built-in mutants
//
// The txtar archives in builtin/rules are named after rules. Those in builtin/packages have the mutants that are about
// no rule of a client. Each file of an archive is a mutant, with a header and one or more edits:
//
//	-- match-ignores-key --
//	# A grant for one key completes an acquire of another key.
//	# label: rule match
//	# scenario: byzantine
//	@ client/demux Machine.match
//	- if r.key != string(reply.Key) {
//	+ if r.key == "" {
//
// An edit names a package and one of its top-level declarations. The lines with "-" are the old text, those with "+"
// the new text, and those that start with a space belong to both. The old text must occur exactly once in the
// declaration, apart from white space and comments. Nothing else matters, so quote as little as possible, and never
// a default value.
//
// Before it compiles anything, every invocation checks all edits, selected or not. If any no longer apply, it lists
// them with file and line, and stops. To run only this check, use --dry-run or go test ./cmd/mutants.
//
// # Headers
//
// The first line describes the bug. A patch may have a header too. These fields may follow:
//
//   - label: what the mutant breaks; see below
//   - rule: the IDs of the rules whose implementation the mutant changes
//   - note: a remark, such as the reason for the label
//   - like: reports of similar bugs in other projects
//   - client: the client to sweep: core (the default), full, or ./package for another guest
//   - scenario: the scenario to sweep instead of the default one
//   - scope: the scope in which the model checker must kill the mutant, with --explore
//   - checks: the checks with which a second search of that scope must kill it, such as linearizability
//   - tests: the packages whose tests must kill the mutant; no sweep is run
//
// A label follows from the text of the protocol, never from what the checks detect. It is the first that applies:
//
//   - other (the default): the bug is not about pairing replies with requests, but in a codec, the API, the I/O loop or
//     the tool
//   - rule ID: it breaks that basic rule, which binds every client
//   - guarantee ID: it breaks that invariant, or the exact form that our core's policy gives it
//   - policy: it changes only details that another client may decide differently
//
// The label legal marks no bug, but a legal variant: a change that the contract allows. It must pass a sweep without
// the policy, which guards the contract against false alarms. They are in builtin/rules/legal.txtar.
//
// The exit status is 0 if all mutants end as they should, 1 if not, 2 for a bad argument or a mutant that cannot be
// run, 3 if none is selected, and 130 after a signal.
package main

import (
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
)

// options select the mutants and bound the effort spent on each.
type options struct {
	Dir     string   `xor:"source" placeholder:"DIR" help:"Read the mutants from DIR/*.patch, the output of git diff."`
	Generic bool     `xor:"source" help:"Generate mutants of the core, or of package client with --only 'client/*'."`
	Only    []string `default:"*" placeholder:"GLOB" help:"Select mutants by name, or functions with --generic."`
	Client  string   `placeholder:"CLIENT" help:"Select the mutants of one client: core, full or ./package."`
	Label   []label  `enum:"rule,guarantee,policy,legal,other" help:"Select mutants by label: ${enum}."`

	Ranges int `default:"3" placeholder:"N" help:"Sweep N seed ranges per mutant (default ${default})."`
	Seeds  int `placeholder:"N" help:"Run at most N seeds per range (default 50000, and 3000 with --generic)."`
	Jobs   int `placeholder:"N" help:"Run N mutants in parallel (default: one per CPU)."`

	Checks    []string `placeholder:"LIST" help:"Only sweep, with these checks, and report the kills by rule."`
	Min       int      `default:"100" placeholder:"PERCENT" help:"With --checks, the share of mutants to kill."`
	Reproduce bool     `help:"Require that the command which a sweep prints shows the same failure."`
	Explore   bool     `help:"Only run the model checker, on the mutants that name a scope."`
	DryRun    bool     `xor:"check" help:"Only check that all mutants apply, and that the known survivors exist."`
	Compile   bool     `xor:"check" help:"Like --dry-run, but also compile the selected mutants."`

	All   bool   `help:"List all mutants, not only the hardest to kill."`
	Table string `placeholder:"FILE" help:"Also write the list of all mutants to this new file."`

	checks *spec.Checks // parsed from Checks; nil if that flag is absent
}

// The errors that have an exit status of their own.
var (
	errFellShort = errors.New("the checks fall short")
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

// Validate is kong's hook for checking the flags. It also sets the defaults that are not constant.
func (o *options) Validate() error {
	o.Jobs = cmp.Or(o.Jobs, runtime.GOMAXPROCS(0))
	if o.Generic {
		o.Seeds = cmp.Or(o.Seeds, 3000) // One in five survives the sweep, and uses up all its seeds.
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

// progressInterval is the time between two lines of progress.
const progressInterval = 30 * time.Second

// run runs the mutants and prints their table, also after an interruption.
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
	var file *os.File
	if o.Table != "" { // fail now rather than after an hour
		if file, err = os.OpenFile(o.Table, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666); err != nil {
			return fmt.Errorf("--table: %w", err)
		}
	}

	t := table{options: o}
	printed := time.Now()
	err = m.run(ctx, o, func(r result, total int) {
		t.rows = append(t.rows, r)
		if r.needsAttention() { // The table may be hours away.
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
	if file != nil {
		t.print(file, true)
		err = cmp.Or(err, file.Close())
	}
	return cmp.Or(err, t.verdict())
}
