// Command ticketsim tests the Ticketing client in simulated worlds and judges histories of locks.
//
//	ticketsim sweep [--seeds A..B | --for DURATION]   run many seeds, each a world of its own
//	ticketsim run SEED | CASE | DIR                   run one seed, one recorded case, or all cases of a directory
//	ticketsim report DIR...                           add up the results of sweeps
//	ticketsim explore [--scope NAME]                  visit every state of small worlds
//	ticketsim check FILE...                           judge recorded histories
//	ticketsim live --addr HOST:PORT,...               test a running service
//	ticketsim mutants                                 plant known bugs and see whether they are found
//
// Results go to stdout, progress and errors to stderr. If the exit status is not 0, the last line says why.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"reflect"
	"regexp"
	"strings"

	"github.com/alecthomas/kong"

	"ticketing/client/demux"
	"ticketing/sim"
)

const description = `Tests the Ticketing client in simulated worlds and judges histories of locks.

Exit status: 0 passed, 1 a violation was found, 2 an argument or a file is wrong, 3 undecided, 4 the tool is at fault,
130 and 143 interrupted.`

// cli is the command line. Kong calls the method Run of the selected command.
type cli struct {
	Quiet   bool        `help:"Print no progress."`
	Version versionFlag `help:"Print which build this is: say it when you report a bug."`

	Sweep   sweepCmd   `cmd:"" help:"Run many seeds, each a world of its own."`
	Run     runCmd     `cmd:"" help:"Run one seed, one recorded case, or all cases of a directory."`
	Report  reportCmd  `cmd:"" help:"Add up the results of sweeps, of many nights and machines."`
	Explore exploreCmd `cmd:"" help:"Visit every state of small worlds."`
	Check   checkCmd   `cmd:"" help:"Judge recorded histories."`
	Live    liveCmd    `cmd:"" help:"Test a running service."`
	Mutants mutantsCmd `cmd:"" help:"Plant known bugs and see whether they are found."`
}

// tool is what a command works with.
type tool struct {
	ctx     context.Context // ends with the first signal; its cause has the status of that signal
	stdin   io.Reader
	out     *bufio.Writer // results. main flushes it at the end and reports its errors
	stderr  *terminal     // progress and errors
	quiet   bool          // no progress
	newCore sim.NewCore   // makes the client's core: demux.New, or in tests one that is wrong

	// 0 except in tests: seeds of a chunk, and what tells a program with a client that is wrong from one that is right.
	chunkSeeds uint64
	program    sim.Hash
}

func main() { os.Exit(int(newTool(newCore).run(os.Args[1:]))) }

func newTool(newCore sim.NewCore) *tool {
	stderr := newTerminal()
	return &tool{
		ctx: untilSignal(), stdin: os.Stdin, out: bufio.NewWriter(results{stderr, os.Stdout}), stderr: stderr,
		newCore: newCore,
	}
}

func newCore(o demux.Options) (demux.Core, error) { return demux.New(o) }

func (t *tool) newRunner() *sim.Runner { return sim.NewRunnerOf(t.newCore) }

// run runs a command line. The reason for a status other than 0 is the last line on stderr.
func (t *tool) run(args []string) status {
	err := t.command(args)
	if failed := t.out.Flush(); failed != nil {
		err = errors.Join(err, fmt.Errorf("cannot write the results: %w", failed))
	}
	s, reason := statusOf(err)
	if reason != "" {
		fmt.Fprintln(t.stderr, "ticketsim: "+reason)
	}
	return s
}

func (t *tool) command(args []string) error {
	helped, flags := false, &cli{}
	options := append(numbers, kong.Name("ticketsim"), kong.Description(description),
		kong.Writers(t.out, t.stderr), kong.Exit(func(int) { helped = true }))
	parser := kong.Must(flags, options...)
	k, err := parser.Parse(args)
	if helped {
		return nil
	}
	if err == nil {
		err = findEmpty(k)
	}
	if err != nil {
		return plainError(parser, err)
	}
	t.quiet = flags.Quiet
	return k.Run(t)
}

// missingValue is an error of kong about a flag without a value. It takes -5 for a flag.
var missingValue = regexp.MustCompile(`^(--[a-z-]+): expected \S+ value but got "(.*)" \((<EOL>|short flag)\)`)

// plainError puts some errors of kong into plain words.
func plainError(parser *kong.Kong, err error) error {
	if m := missingValue.FindStringSubmatch(err.Error()); m != nil {
		if m[3] == "short flag" {
			return fmt.Errorf("%s: no value. If %s is the value, write %s=%s", m[1], m[2], m[1], m[2])
		}
		return fmt.Errorf("%s: no value", m[1])
	}
	if strings.HasPrefix(err.Error(), "expected one of ") { // kong names only some of the commands
		var names []string
		for _, command := range parser.Model.Children {
			names = append(names, command.Name)
		}
		return fmt.Errorf("no command: expected one of %s", strings.Join(names, ", "))
	}
	return err
}

// findEmpty returns an error for a text argument that is given and empty: a script's variable that is not set.
func findEmpty(k *kong.Context) error {
	for _, p := range k.Path {
		switch {
		case p.Flag != nil && p.Flag.Target.Kind() == reflect.String && p.Flag.Target.String() == "":
			return fmt.Errorf("--%s: empty", p.Flag.Name)
		case p.Positional != nil && p.Positional.Target.Kind() == reflect.String && p.Positional.Target.String() == "":
			return fmt.Errorf("<%s>: empty", p.Positional.Name)
		}
	}
	return nil
}

// encode writes a result as one line of JSON. main reports what cannot be written.
func (t *tool) encode(result any) { _ = json.NewEncoder(t.out).Encode(result) }
