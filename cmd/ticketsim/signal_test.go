//go:build unix

package main

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim/tool/exit"
	"ticketing/sim/tool/replay"
)

// A runningSweep is an endless sweep in its own process group, like a shell's job.
type runningSweep struct {
	*exec.Cmd
	stdout, stderr io.ReadCloser
	line           string // the line that startSweep waited for
}

// startSweep runs a shell command, with flags appended that make a sweep endless. It returns once a line on stderr
// contains want.
func startSweep(t *testing.T, command, want string) runningSweep {
	return start(t, command+" --scenario calm --ops 32 --jobs 1 --for 1h", want)
}

// start is like startSweep, for any command.
func start(t *testing.T, command, want string) (s runningSweep) {
	// The tests may run under nohup or in the background. A signal with a handler is reset to its default in the child.
	handled := make(chan os.Signal, 1)
	signal.Notify(handled, syscall.SIGINT, syscall.SIGHUP)
	defer signal.Stop(handled)

	s.Cmd = exec.CommandContext(untilHung(t), "sh", "-c", command)
	s.Cancel = func() error { return syscall.Kill(-s.Process.Pid, syscall.SIGKILL) }
	s.Dir = t.TempDir()
	s.Env = append(os.Environ(), "PROGRESS=1", slowCore+"=1")
	s.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	var err error
	s.stdout, err = s.StdoutPipe()
	require.NoError(t, err)
	s.stderr, err = s.StderrPipe()
	require.NoError(t, err)
	require.NoError(t, s.Start())

	for lines := bufio.NewScanner(s.stderr); !strings.Contains(s.line, want); s.line = lines.Text() {
		require.True(t, lines.Scan(), "the sweep ended with %q, and never printed %q", s.line, want)
	}
	return s
}

// finish sends signals to the process group, and returns the exit status and the rest of the output.
func (s runningSweep) finish(t *testing.T, signals ...syscall.Signal) (_ exit.Status, stdout, stderr string) {
	for _, sig := range signals {
		require.NoError(t, syscall.Kill(-s.Process.Pid, sig))
	}
	out, _ := io.ReadAll(s.stdout) // The test may have closed the pipe.
	errOut, _ := io.ReadAll(s.stderr)
	_ = s.Wait()
	return exit.Status(s.ProcessState.ExitCode()), string(out), string(errOut)
}

// The exit status shows which signal stopped the sweep.
func TestIgnoredSignalStaysIgnored(t *testing.T) {
	for setup, c := range map[string]struct {
		signals []syscall.Signal
		want    exit.Status
	}{
		"true":        {[]syscall.Signal{syscall.SIGHUP}, exit.Terminated},
		"trap '' HUP": {[]syscall.Signal{syscall.SIGHUP, syscall.SIGINT}, exit.Interrupt},
		"trap '' INT": {[]syscall.Signal{syscall.SIGINT, syscall.SIGTERM}, exit.Terminated},
	} {
		got, _, stderr := startSweep(t, setup+"; exec ticketsim sweep", "seeds").finish(t, c.signals...)
		require.Equal(t, c.want, got, "%s: %s", setup, stderr)
	}
}

func TestInterruptedSweepAbandonsItsRuns(t *testing.T) {
	s := startSweep(t, "CRASH=sleep STEP_CPU=1h exec ticketcrash sweep", "seeds")
	got, stdout, stderr := s.finish(t, syscall.SIGTERM)
	require.Equal(t, exit.Terminated, got, stderr)
	require.Regexp(t, "^0 seeds of calm.*: nothing ran", stdout)
	require.Contains(t, stderr, "ticketsim: interrupted; nothing ran\n")
}

// The signal arrives while the worker process runs the rest of its batch, or while a new one looks for the crash.
func TestFailureInAWorkerOutlivesItsBatch(t *testing.T) {
	for _, how := range []string{"panic", "exit"} {
		s := startSweep(t, "CRASH="+how+"-then-stall STEP_CPU=1h exec ticketcrash sweep --out out", "starting")
		got, stdout, stderr := s.finish(t)
		require.Equal(t, exit.Violation, got, stderr)
		require.Regexp(t, `\nticketcrash run out/\S+\.replay\n$`, stdout)
		require.Regexp(t, `violated a property; interrupted\n$`, stderr)
	}
}

// The signal arrives during the search for a crash that does not recur, so no seed stands for the failure.
func TestCrashWithoutASeedOutlivesAStop(t *testing.T) {
	const sweep = "ticketcrash sweep --scenario calm --ops 32 --jobs 1 --seeds 0..1000 --out out"
	s := start(t, "export CRASH=exit-once-then-stall STEP_CPU=1h; "+sweep+"; exec "+sweep, "starting")
	got, stdout, stderr := s.finish(t)
	require.Equal(t, exit.Internal, got, stderr)
	require.Contains(t, stdout, "1,000 seeds of calm")
	require.Contains(t, stderr, "before the sweep was stopped, and no seed has failed since")
}

func TestInterruptedRunSaysWhatIsLeft(t *testing.T) {
	const files = `mkdir d; printf 'scenario calm\nverdict pass\nseeded\ndraws\n' | tee d/1.replay >d/2.replay; `
	for target, want := range map[string]string{
		"7 --shrink": "ticketsim: interrupted: run 7 did not finish\n$",
		"d/1.replay": "ticketsim: interrupted: run d/1.replay did not finish\n$",
		"d":          "0 replay files: .*\n.*: 2 of 2 replay files did not finish, starting with d/1.replay\n$",
	} {
		s := start(t, files+"CRASH=sleep STEP_CPU=1h exec ticketcrash run "+target, ": ")
		got, _, stderr := s.finish(t, syscall.SIGINT)
		require.Equal(t, exit.Interrupt, got, stderr)
		require.Regexp(t, want, stderr)
	}
}

func TestLogOfKilledSweepReproducesFinding(t *testing.T) {
	s := startSweep(t, "exec ticketbad sweep --quiet", "found ")
	s.finish(t, syscall.SIGKILL)

	finding, command, _ := strings.Cut(s.line, ": ")
	again := exec.Command("sh", "-c", command)
	again.Env = s.Env
	out, _ := again.CombinedOutput()
	require.EqualValues(t, exit.Violation, again.ProcessState.ExitCode(), "%s", out)
	property, _, _ := strings.Cut(strings.Fields(finding)[1], ":")
	require.Contains(t, string(out), "violation of "+property)
}

func TestInterruptedSweepDoesNotShrink(t *testing.T) {
	got, stdout, _ := startSweep(t, "exec ticketbad sweep --quiet", "found ").finish(t, syscall.SIGINT)
	require.Equal(t, exit.Violation, got)
	require.Contains(t, stdout, "\nFAIL: ")
	require.NotContains(t, stdout, "--shrink")
}

func TestAnnouncedFindingHasItsDraws(t *testing.T) {
	for _, sig := range []syscall.Signal{syscall.SIGINT, syscall.SIGKILL} {
		s := startSweep(t, "exec ticketbad sweep --quiet --out out", "found ")
		s.finish(t, sig)

		names, _ := filepath.Glob(filepath.Join(s.Dir, "out/*.replay"))
		require.Len(t, names, 1)
		file, err := replay.Load(names[0])
		require.NoError(t, err)
		require.Equal(t, strings.Fields(s.line)[1], file.ID())
		require.NotEmpty(t, file.Draws)

		again := exec.Command("ticketbad", "report", "out")
		again.Dir, again.Env = s.Dir, s.Env
		require.Error(t, again.Run())
		summary, err := os.ReadFile(filepath.Join(s.Dir, "out/summary.md"))
		require.NoError(t, err)
		require.Contains(t, string(summary), "time (s)  event")
	}
}

// Ctrl-C also ends the program that reads the sweep's output.
func TestInterruptedPipelineKeepsFindings(t *testing.T) {
	s := startSweep(t, "exec ticketbad sweep --quiet", "found ")
	require.NoError(t, s.stdout.Close())
	got, _, stderr := s.finish(t, syscall.SIGINT)
	require.Equal(t, exit.Violation, got, stderr)
	require.Contains(t, stderr, "\nviolation of ")
}

func TestRemovedOutputDirectory(t *testing.T) {
	for _, c := range []struct {
		program, line, stdout string
		want                  exit.Status
	}{
		{"ticketsim", "seeds", "none failed, but see the error below", exit.Usage},
		{"ticketbad", "found ", `ticketbad run \d+ `, exit.Violation},
	} {
		s := startSweep(t, "exec "+c.program+" sweep --out out", c.line)
		require.NoError(t, os.Rename(filepath.Join(s.Dir, "out"), filepath.Join(s.Dir, "gone")))
		got, stdout, stderr := s.finish(t)
		require.Equal(t, c.want, got, stderr)
		require.Regexp(t, c.stdout, stdout)
		require.Equal(t, 1, strings.Count(stderr, "--out: out was removed or replaced"), stderr)
	}
}
