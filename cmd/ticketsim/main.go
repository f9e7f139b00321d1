// Command ticketsim tests the Ticketing client by deterministic simulation and model checking, and checks lock
// histories for linearizability.
//
//	ticketsim sweep [--seeds A..B | --for DURATION]   run many seeds, one simulation each
//	ticketsim run SEED | FILE | DIR                   reproduce a seed, a replay file, or a directory of them
//	ticketsim report DIR...                           report on the latest sweep in each directory
//	ticketsim bench                                   measure a client's availability during outages
//	ticketsim explore [--scope NAME]                  model-check small clusters exhaustively
//	ticketsim check FILE...                           check recorded histories for linearizability
//	ticketsim live --addr HOST:PORT,...               test a running service
//	ticketsim list scenarios|faults|rules|scopes      list the names that flags accept
//	ticketsim help [COMMAND]                          describe a command and its flags
//
// Results go to stdout. A sweep's starting seed and build, progress, errors and a line for each new finding go to
// stderr. If the exit status is nonzero, the last line on stderr explains why.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime/debug"

	"github.com/alecthomas/kong"
	"golang.org/x/term"

	"ticketing/cmd/internal/flags"
	"ticketing/cmd/internal/signals"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/tool/display"
	"ticketing/sim/tool/exit"
	"ticketing/sim/tool/explore"
	"ticketing/sim/tool/report"
	"ticketing/sim/tool/session"
)

const description = `Tests the Ticketing client by deterministic simulation and model checking, and checks lock
histories for linearizability.

Exit status: 0 passed, 1 violation, 2 bad argument or file, 3 unknown, 4 internal error, 130 and 143 interrupted.`

// cli declares the command line. Kong calls the Run method of the selected command.
type cli struct {
	Quiet   bool        `group:"output" help:"Do not print progress."`
	Version versionFlag `group:"output" help:"Print the version and build hash. Include them in bug reports."`

	Sweep   sweepCmd   `cmd:"" help:"Run many seeds, one simulation each."`
	Run     runCmd     `cmd:"" help:"Reproduce a seed, a replay file, or a directory of replay files."`
	Report  reportCmd  `cmd:"" help:"Report on the latest sweep in each directory, merging shards."`
	Bench   benchCmd   `cmd:"" help:"Measure a client's availability during outages."`
	Explore exploreCmd `cmd:"" help:"Model-check small clusters exhaustively."`
	Check   checkCmd   `cmd:"" help:"Check recorded histories for linearizability."`
	Live    liveCmd    `cmd:"" help:"Test a running service."`
	List    listCmd    `cmd:"" help:"Describe the scenarios, faults, rules or scopes."`
	Help    helpCmd    `cmd:"" help:"Describe a command and its flags."`
}

type helpCmd struct {
	Command []string `arg:"" optional:"" help:"The command to describe."`
}

// Run implements "ticketsim help".
func (c *helpCmd) Run(t *tool) error { return t.command(append(c.Command, "--help")) }

// flagGroups are the headings under which --help lists the flags that most users do not need.
var flagGroups = []kong.Group{
	{Key: "simulation", Title: "What to simulate and check (sizes and times vary by seed unless you set them):"},
	{Key: "deployment", Title: "Your deployment (for the defaults, see cmd/ticketsim/BENCH.md):"},
	{Key: "output", Title: "Output and automation:"},
}

// A tool is the environment in which a command runs.
type tool struct {
	ctx      context.Context // cancelled by the first signal; the cause carries the exit status
	stdin    io.Reader
	out      *bufio.Writer                 // results; run flushes it and reports write errors
	stderr   *terminal                     // progress and errors
	onScreen bool                          // stdout is a terminal
	quiet    bool                          // suppresses progress
	guests   map[sim.Spec]*adapter.Adapter // cache of opened guests and drivers
	core     *adapter.Adapter              // the client core under test; tests substitute faulty ones
}

func main() { os.Exit(int(newTool(core.Default).run(os.Args[1:]))) }

func newTool(client *adapter.Adapter) *tool {
	isolated := session.Isolate(client) // does not return in a worker process
	report.Program = invocation()
	ctx := untilSignal()
	stderr := newTerminal(signals.Output(ctx, os.Stderr, io.Discard))
	onScreen := term.IsTerminal(int(os.Stdout.Fd()))
	stdout := signals.Output(ctx, reserveStdout(), stderr.stderr)
	if session.Debugged() {
		stderr.say("ticketsim: a debugger is attached, so fatal errors and hangs in the core are not caught")
	}
	return &tool{
		ctx:      ctx,
		stdin:    os.Stdin,
		out:      bufio.NewWriter(&results{terminal: stderr, stdout: stdout}),
		stderr:   stderr,
		onScreen: onScreen,
		core:     isolated,
		guests:   map[sim.Spec]*adapter.Adapter{},
	}
}

// reserveStdout returns the real standard output and redirects os.Stdout to stderr, so that debug prints in the
// simulator or a checker cannot corrupt results such as JSON.
func reserveStdout() io.Writer {
	stdout := *os.Stdout
	*os.Stdout = *os.Stderr // Overwrite in place, because a logger may already hold the pointer.
	return &stdout
}

// builtByGoRun matches the path of an executable that "go run" keeps in a temporary directory or in its build cache.
var builtByGoRun = regexp.MustCompile(`/(go-build\d+/b\d+/exe|[[:xdigit:]]{64}-d)/[^/]+$`)

// invocation returns the shell command that runs this program from the current directory.
func invocation() string {
	_, sourceErr := os.Stat("cmd/ticketsim")
	if _, goErr := exec.LookPath("go"); sourceErr == nil && goErr == nil {
		return report.Program
	}
	if info, ok := debug.ReadBuildInfo(); ok && builtByGoRun.MatchString(filepath.ToSlash(os.Args[0])) {
		return "go run " + info.Path
	}
	return display.ShellCommand("", os.Args[0])
}

// run executes a command line and returns its exit status. It prints the reason for a nonzero status to stderr.
func (t *tool) run(args []string) exit.Status {
	err := t.command(args)
	if flushErr := t.out.Flush(); flushErr != nil {
		err = errors.Join(err, fmt.Errorf("cannot write the results: %w", flushErr))
	}

	s, reason := exit.Of(err)
	if reason != "" {
		t.stderr.say("ticketsim: " + reason)
	}
	return s
}

func (t *tool) command(args []string) error {
	if len(args) == 0 {
		return errors.Join(t.command([]string{"--help"}), errors.New("no command given"))
	}

	var c cli
	exited := false // set by --help and --version
	options := append(numberMappers, kong.Name("ticketsim"), kong.Description(description),
		kong.Vars{
			"checks": checksFlagHelp, "client": clientFlagHelp, "faults": faultsFlagHelp,
			"known": knownFlagHelp, "options": optionsFlagHelp, "shard": shardFlagHelp,
			"states": display.FormatNumber(explore.DefaultStates), "depth": display.FormatNumber(explore.MaxDepth),
		},
		kong.ExplicitGroups(flagGroups),
		kong.Bind(t), kong.Writers(t.out, t.stderr), kong.Exit(func(int) { exited = true }))
	k, err := flags.Parse(kong.Must(&c, options...), args)
	if exited {
		return nil
	}
	if err != nil {
		return err
	}

	t.quiet = c.Quiet
	return k.Run(t)
}

// encode prints a result as one line of JSON. Write errors surface when run flushes the output.
func (t *tool) encode(result any) { _ = json.NewEncoder(t.out).Encode(result) }
