package main

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/simtest/long"
	"ticketing/sim/tool/exit"
	"ticketing/sim/tool/replay"
)

// flakyAdapter returns the core of the program ticketflaky. All processes of a command number their cores in the file
// "cores". Every simulation of one client begins with a new core, and a throwaway continuation has none of its own.
// The core with the number $STRIKE panics, and those that $EXIT lists end their process. The one with the
// number $SIGNAL sends SIGTERM to the command. With $SPARE, all cores but that one panic.
func flakyAdapter() *adapter.Adapter {
	a := core.New(func(o demux.Options) (demux.Core, error) {
		cores, err := os.OpenFile("cores", os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o666)
		if err != nil {
			return nil, err
		}
		defer cores.Close()
		_, _ = cores.WriteString("x")
		size, _ := cores.Seek(0, io.SeekCurrent)

		switch number, spare := fmt.Sprint(size), os.Getenv("SPARE"); {
		case slices.Contains(strings.Split(os.Getenv("EXIT"), ","), number):
			os.Exit(7)
		case number == os.Getenv("SIGNAL"):
			signalCommand()
		case number == os.Getenv("STRIKE"), spare != "" && number != spare:
			panic("flaky")
		}
		return demux.New(o)
	})
	a.StepCPU = time.Hour // Waiting for a signal is not a hang.
	a.Cost = 64           // for few repetitions
	return a
}

// signalCommand sends SIGTERM to the parent of this worker process, and waits until it has noticed.
func signalCommand() {
	command, _ := os.FindProcess(os.Getppid())
	_ = command.Signal(syscall.SIGTERM)
	for !exists(interruptedFile) {
		time.Sleep(time.Millisecond)
	}
}

// flakyFiles are the replay files that the commands find in their directory.
var flakyFiles = map[string]string{
	"passed/draws.replay": "scenario calm\nclients 1\nops 2\nverdict pass\ndraws\nzeros 1000\n",
	"passed/seed.replay":  "scenario calm\nclients 1\nops 2\nverdict pass\nseeded\ndraws\n",
	"fixed/draws.replay":  "scenario calm\nclients 1\nops 2\nverdict violation match\nstep 5\ndraws\n",
	"fixed/seed.replay":   "scenario calm\nclients 1\nops 2\nverdict violation match\nstep 5\nseeded\ndraws\n",
}

// runFlaky runs ticketflaky in a new directory, and returns that directory too.
func runFlaky(t *testing.T, command, setting string) (_ exit.Status, stdout, stderr, dir string) {
	dir = t.TempDir()
	for name, text := range flakyFiles {
		require.NoError(t, os.MkdirAll(filepath.Join(dir, filepath.Dir(name)), 0o777))
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o666))
	}
	var out, errOut strings.Builder
	run := exec.CommandContext(untilHung(t), "ticketflaky", strings.Fields(command)...)
	run.Dir, run.Stdout, run.Stderr = dir, &out, &errOut
	run.Env = append(os.Environ(), strings.Fields("SHRINK_STEPS=2000 GOMAXPROCS=1 "+setting)...)
	_ = run.Run()
	return exit.Status(run.ProcessState.ExitCode()), out.String(), errOut.String(), dir
}

// eachCore calls f with the number of each core that a command creates with the given setting.
func eachCore(t *testing.T, command, setting string, f func(number int)) {
	_, _, stderr, dir := runFlaky(t, command, setting)
	cores, err := os.ReadFile(filepath.Join(dir, "cores"))
	require.NoError(t, err, stderr)
	for i := range cores {
		f(i + 1)
	}
}

// A bug strikes in each simulation of a command in turn. Whichever step meets the bug, the command reports the
// violation, saves its files, and exits with status 1. The long form also lets the next simulation crash, and lets a
// lasting bug spare each simulation in turn.
func TestFlakyBugInEverySimulation(t *testing.T) {
	const (
		small = " --scenario calm --clients 1 --ops 2"
		large = " --scenario calm --clients 1 --ops 1000" // Its trace needs a simulation of its own.
		files = " --record bug.replay --html run.html"
		scope = "explore --scope redirect --calls 1 --fault-budget 0"
	)
	commands := []string{
		"run 1" + small, "run 1 --trace" + small, "run 1 --json" + small, "run 1 --history h.txt" + small,
		"run 1 --repeat" + small + files, "run 1 --shrink" + small + files, "run 1 --trace" + large,
		"run passed/draws.replay --html run.html", "run passed/seed.replay --repeat --json",
		"run fixed/draws.replay --shrink" + files, "run fixed/seed.replay" + files, "run fixed",
		"sweep --seeds 0..1" + small, "sweep --seeds 0..1 --out fixed" + small, scope + files,
	}
	if long.On() {
		commands = append(commands,
			"run 1 --trace --json"+large, "run passed --json", "run fixed/draws.replay --trace --history h.txt",
			scope+" --json",
			"sweep --seeds 0..1 --json --out new"+small, "sweep --seeds 0..40"+small) // The last has larger batches.
	}

	for _, command := range commands {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			eachCore(t, command, "", func(n int) { requireReport(t, command, fmt.Sprint("STRIKE=", n)) })
			if !long.On() {
				return
			}
			eachCore(t, command, "", func(n int) { requireReport(t, command, fmt.Sprintf("STRIKE=%d EXIT=%d", n, n+1)) })
			eachCore(t, command, "SPARE=0", func(n int) {
				if n > 1 { // Otherwise the command may rightly pass, after one simulation.
					requireReport(t, command, fmt.Sprint("SPARE=", n))
				}
			})
		})
	}
}

// An abandoned simulation has no result. It must neither count as a failure, nor hide one from the simulation before.
func TestSignalInEverySimulation(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("on Windows, a process cannot be sent SIGTERM")
	}
	for _, command := range []string{
		"run 1 --scenario calm --clients 1 --ops 2 --record bug.replay", "run fixed/draws.replay --html run.html",
		"run fixed", "sweep --seeds 0..1 --out fixed --scenario calm --clients 1 --ops 2",
	} {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			eachCore(t, command, "", func(n int) {
				status, stdout, stderr, dir := runFlaky(t, command, fmt.Sprint("SIGNAL=", n))
				require.Contains(t, []exit.Status{exit.Terminated, exit.Passed}, status, stderr) // It may be too late.
				require.NotContains(t, stdout+stderr, "fails with", n)
				saved, _ := filepath.Glob(filepath.Join(dir, "fixed/*.replay"))
				require.Len(t, saved, 2, n)
				if long.On() {
					requireReport(t, command, fmt.Sprintf("STRIKE=%d SIGNAL=%d", n, n+1))
				}
			})
		})
	}
}

// The second core is that of the run that locates the crash, and the third is that of the run for the report.
func TestCrashKeepsItsDrawsIfALaterRunPasses(t *testing.T) {
	status, stdout, _, dir := runFlaky(t, "run 1 --scenario calm --clients 1 --ops 2 --record bug.replay", "EXIT=1,2")
	require.Equal(t, exit.Violation, status)
	require.Contains(t, stdout, "a repetition of this run ended with pass")
	file, err := replay.Load(filepath.Join(dir, "bug.replay"))
	require.NoError(t, err)
	require.NotEmpty(t, file.Draws)
}

// A crash is repeated in order to locate it, and counts even if it does not recur then.
func TestCrashThatDoesNotRecurIsNoPass(t *testing.T) {
	for command, want := range map[string]exit.Status{
		"run 1 --scenario calm --ops 2": exit.Internal,
		"sweep --seeds 0..1 --ops 2":    exit.Internal,
		"bench":                         exit.Internal,
		"explore --scope redirect --calls 1 --fault-budget 0": exit.Violation,
	} {
		status, stdout, stderr, _ := runFlaky(t, command, "EXIT=2")
		require.Equal(t, want, status, "%s: %s", command, stderr)
		require.Regexp(t, `exit\s+status\s+7`, stdout+stderr, command)
	}
}

// requireReport runs a command in which the bug strikes at least once.
func requireReport(t *testing.T, command, setting string) {
	status, stdout, stderr, dir := runFlaky(t, command, setting)
	context := fmt.Sprintf("%s\n%s\n%s", setting, stdout[max(0, len(stdout)-2000):], stderr)
	require.Equal(t, exit.Violation, status, context)
	const report = `violation of |"verdict":"violation"|\.replay: fails differently|another run fails`
	require.Regexp(t, report, stdout, context)

	if strings.Contains(command, "--record") {
		file, err := os.ReadFile(filepath.Join(dir, "bug.replay"))
		require.NoError(t, err, context)
		require.Contains(t, string(file), "\nverdict violation ", context)
	}
	if strings.Contains(command, "--html") {
		page, err := os.ReadFile(filepath.Join(dir, "run.html"))
		require.NoError(t, err, context)
		require.NotRegexp(t, `<title>.*: pass</title>`, string(page), context)
	}
}
