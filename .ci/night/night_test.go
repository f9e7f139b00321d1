// Package night tests .ci/nightly.
package night

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// needsBuild skips a test that builds ticketsim if -short is set, as it is in .ci/run.
func needsBuild(t *testing.T) {
	if testing.Short() {
		t.Skip("builds ticketsim")
	}
}

// newCopy returns a copy of the repository, in which the script will build ticketsim.
func newCopy(t *testing.T) string {
	needsBuild(t)
	repo := t.TempDir()
	require.NoError(t, os.CopyFS(repo, os.DirFS("../..")))
	require.NoError(t, os.RemoveAll(filepath.Join(repo, "findings")))
	return repo
}

// buggyCore makes the core fail in every seed, so that it does not matter how many seeds a timed sweep gets through.
const buggyCore = `package main

import (
	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/sim/adapter/core"
)

func init() {
	core.Default = core.New(demuxtest.New(func(demux.Core, demux.Time, *demux.Input) []demux.Effect { panic("bug") }))
	core.Default.ShrinkSteps = 5000
}
`

// buggyCopy returns a copy of the repository in which ticketsim tests buggyCore.
func buggyCopy(t *testing.T) string {
	repo := newCopy(t)
	require.NoError(t, os.WriteFile(filepath.Join(repo, "cmd/ticketsim/bug.go"), []byte(buggyCore), 0o644))
	return repo
}

// nightly returns a command that runs the given .ci/nightly steps and writes the results to repo/findings.
func nightly(repo, duration string, steps ...string) *exec.Cmd {
	c := exec.Command(filepath.Join(repo, ".ci/nightly"), steps...)
	c.Dir = repo
	c.Env = append(os.Environ(), "OUT=findings", "SWEEP_FOR="+duration)
	c.Stderr = os.Stderr
	return c
}

// requireStatus runs c with extra environment variables, checks its exit status and returns its combined output.
func requireStatus(t *testing.T, want int, c *exec.Cmd, env ...string) string {
	t.Helper()
	c.Env = append(c.Env, env...)
	c.Stderr = nil
	printed, _ := c.CombinedOutput()
	require.Equal(t, want, c.ProcessState.ExitCode(), "%s", printed)
	return string(printed)
}

func TestShards(t *testing.T) {
	// Simulate two machines with different checkout paths and a shared results directory.
	machines := []string{newCopy(t), newCopy(t)}
	out := t.TempDir()
	sweep := func(want int, night string, shard, shards int) {
		t.Helper()
		requireStatus(t, want, nightly(machines[shard%2], "2s", "sweep"), "OUT="+out, "NIGHT="+night,
			fmt.Sprint("JOB_COMPLETION_INDEX=", shard), fmt.Sprint("JOB_COMPLETIONS=", shards))
	}
	report := func(want int, night string) string {
		t.Helper()
		return requireStatus(t, want, nightly(machines[0], "2s", "report"), "OUT="+out, "NIGHT="+night)
	}

	sweep(2, "", 0, 2)

	// The third shard is killed. The next nightly run has only two shards, one of which is rerun.
	sweep(0, "1", 2, 3)
	require.NoError(t, os.WriteFile(filepath.Join(out, "steps/sweep-2/exit-status"), nil, 0o644))
	sweep(0, "2", 0, 2)
	sweep(0, "2", 1, 2)
	sweep(0, "2", 1, 2)
	require.Regexp(t, `(?m)^[\d,]+ seeds of mix: passed`, report(0, "2"), "the script must compile reproducibly")

	sweep(0, "3", 0, 2)
	require.Contains(t, report(3, "3"), "mix: no results for shard 1/2")
}

func TestReportCoversOnlyCurrentClient(t *testing.T) {
	repo := buggyCopy(t)
	requireStatus(t, 1, nightly(repo, "2s", "sweep", "report"))

	printed := requireStatus(t, 3, nightly(repo, "2s"), "CLIENT=./sim/example", "NIGHT=2")
	require.Contains(t, printed, "findings/shard-0 is from another night, and no sweep has seen panic-")
	require.Contains(t, printed,
		"other nights: findings/full-shard-0, findings/long-shard-0, findings/shard-0, findings/steps/sweep.")
	require.Regexp(t, `(?m)^starting seed \d+, build \w{16}, go1\.\d+`, printed)
	waiting, _ := filepath.Glob(filepath.Join(repo, "findings/*/*.replay"))
	for _, name := range waiting {
		require.NoError(t, os.Remove(name))
	}
	requireStatus(t, 0, nightly(repo, "2s", "report"), "CLIENT=./sim/example", "NIGHT=2")

	printed = requireStatus(t, 1, nightly(repo, "2s", "sweep", "report"))
	require.Contains(t, printed, "other nights: findings/sim-example-")
}

func TestBuildFailureRemovesPreviousReport(t *testing.T) {
	repo := buggyCopy(t)
	c := nightly(repo, "2s", "sweep", "report")
	printed, _ := c.Output()
	require.Equal(t, 1, c.ProcessState.ExitCode())
	require.Equal(t, 1, strings.Count(string(printed), "\nFAIL: "), "one finding, printed once:\n%s", printed)
	require.FileExists(t, filepath.Join(repo, "findings/summary.md"))

	require.NoError(t, os.WriteFile(filepath.Join(repo, "cmd/ticketsim/main.go"), []byte("not Go"), 0o644))
	c = nightly(repo, "2s")
	require.Error(t, c.Run())
	require.Equal(t, 2, c.ProcessState.ExitCode())
	left, err := os.ReadDir(filepath.Join(repo, "findings"))
	require.NoError(t, err)
	for _, entry := range left {
		require.True(t, entry.IsDir(), "%s remains from the old report", entry.Name())
	}
}

func TestSignalDoesNotHideAFinding(t *testing.T) {
	repo := buggyCopy(t)
	c := nightly(repo, "5m", "sweep", "report")
	c.Stderr = nil
	log, err := c.StderrPipe()
	require.NoError(t, err)
	require.NoError(t, c.Start())

	// The finding must appear in the log while the sweep is still running.
	announcement := regexp.MustCompile(`^found \S+ in seed \d+: go run ./cmd/ticketsim run \d+$`)
	for lines := bufio.NewScanner(log); !announcement.Match(lines.Bytes()); {
		require.True(t, lines.Scan(), "the nightly run ended without announcing a finding")
	}
	require.NoError(t, c.Process.Signal(syscall.SIGTERM))
	_, _ = io.Copy(os.Stderr, log)
	require.Error(t, c.Wait())
	require.Equal(t, 1, c.ProcessState.ExitCode())
}

// stubBuild returns a PATH setting that makes the script use program as ticketsim, to avoid relinking on every call.
func stubBuild(t *testing.T, program string) string {
	dir := t.TempDir()
	script := fmt.Sprintf("#!/bin/sh\nwhile [ $1 != -o ]; do shift; done\nln -s '%s' \"$2\"\n", program)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "go"), []byte(script), 0o755))
	return "PATH=" + dir + ":" + os.Getenv("PATH")
}

func TestReportAfterFailedStart(t *testing.T) {
	needsBuild(t)
	repo, err := filepath.Abs("../..")
	require.NoError(t, err)
	program, yesterday := filepath.Join(t.TempDir(), "ticketsim"), t.TempDir()
	build := exec.Command("go", "build", "-C", repo, "-buildvcs=false", "-trimpath", "-o", program, "./cmd/ticketsim")
	requireStatus(t, 0, build, append(os.Environ(), "CGO_ENABLED=0")...)
	path := stubBuild(t, program)
	requireStatus(t, 0, exec.Command(program, "sweep", "--seeds=0..2", "--night=1", "--out", yesterday+"/shard-0"))
	requireStatus(t, 0, nightly(repo, "1s", "report"), path, "OUT="+yesterday)

	for name, c := range map[string]struct{ steps, env, unfinished string }{
		"invalid duration":       {"sweep", "SWEEP_FOR=soon", "sweep"},
		"steps after the sweep":  {"", "GOFLAGS=-invalid", "explore"},
		"shard without a night":  {"sweep", "JOB_COMPLETION_INDEX=0", "sweep-0"},
		"unknown second step":    {"sweep nothing", "NIGHT=1", "sweep"},
		"no temporary directory": {"sweep", "NIGHT=1 TMPDIR=/dev/null", "sweep"},
		"failed build":           {"sweep", "NIGHT=1 GOFLAGS=-invalid", "sweep"},
	} {
		t.Run(name, func(t *testing.T) {
			out := t.TempDir()
			require.NoError(t, os.CopyFS(out, os.DirFS(yesterday)))
			env := append(strings.Fields(c.env), "OUT="+out)
			requireStatus(t, 2, nightly(repo, "1s", strings.Fields(c.steps)...), env...)
			printed := requireStatus(t, 3, nightly(repo, "1s", "report"), path, "OUT="+out)
			require.Contains(t, printed, "step "+c.unfinished+" did not finish")
		})
	}

	requireStatus(t, 3, nightly(repo, "1s", "jobs", "report"), path, "OUT="+yesterday, "NIGHT=1", "JOBS=failure")
	requireStatus(t, 2, nightly(repo, "1s"), path, "OUT="+t.TempDir(), "DRIVER=exit 1")
}

// Outside this repository, the script writes nothing to the checkout, which may be read-only. Its files follow the
// umask, and its findings name the commit even for the full client.
func TestCheckoutStaysUntouched(t *testing.T) {
	repo, project := newCopy(t), t.TempDir()
	sh := func(dir, script string) string {
		c := exec.Command("sh", "-ec", script)
		c.Dir, c.Env = dir, append(os.Environ(), "REPO="+repo)
		return requireStatus(t, 0, c)
	}
	sh(repo, "rm -rf .git bin; git init -q; git add -f .; git -c user.name=a -c user.email=a@example.com commit -qm a")
	commit := sh(repo, "git rev-parse HEAD")[:10]

	sh(project, `go mod init app; go mod edit -require ticketing@v0.0.0 -replace "ticketing=$REPO"
		echo 'package app; import _ "ticketing/cmd/ticketsim"' >app.go; cp "$REPO/go.sum" .; go mod tidy -e`)
	printed := sh(project, `umask 002; CLIENT=full SWEEP_FOR=1s "$REPO/.ci/nightly"`)
	require.Contains(t, printed, ", commit "+commit+", go1.")
	require.Empty(t, sh(project, "find findings ! -perm -664"))
	require.Empty(t, sh(repo, "git status --porcelain --ignored"))

	// The full client is compiled from the working tree, which may be newer than the tool.
	printed = sh(repo, "echo >>client/doc.go; '"+project+"/findings/ticketsim' sweep --client full --seeds 0..1")
	require.True(t, strings.HasPrefix(printed, "starting seed 0, build "), printed)
	require.Contains(t, printed, ", commit "+commit+"-dirty, go1.")
}

// A workspace around the checkout affects only the user's guest, which may need it.
func TestWorkspaceAroundTheCheckout(t *testing.T) {
	repo := newCopy(t)
	parent := filepath.Dir(repo)
	require.NoError(t, os.WriteFile(filepath.Join(parent, "go.work"), []byte("go 1.27.0\n"), 0o666))
	requireStatus(t, 0, nightly(repo, "1s", "sweep"), "GOWORK=")
	require.Contains(t, requireStatus(t, 2, nightly(repo, "1s", "sweep"), "GOWORK=", "CLIENT=./sim/example"),
		"ticketsim: --client ./sim/example: ")
}

// stubTool returns the repository path and an environment in which a shell script stands in for ticketsim.
func stubTool(t *testing.T, script string) (repo string, env []string) {
	repo, err := filepath.Abs("../..")
	require.NoError(t, err)
	program := filepath.Join(t.TempDir(), "ticketsim")
	require.NoError(t, os.WriteFile(program, []byte("#!/bin/sh\n"+script), 0o755))
	return repo, []string{stubBuild(t, program), "OUT=" + t.TempDir()}
}

func TestCommands(t *testing.T) {
	repo, env := stubTool(t, `echo "$*" | sed "s|$OUT|OUT|" >>"$OUT/commands"`)
	for client, want := range map[string]string{
		"": `sweep --for 12960000ms --night 1 --out OUT/shard-0 --known cancel
sweep --for 1440000ms --night 1 --out OUT/long-shard-0 --ops 200000 --known cancel
sweep --for 14400000ms --night 1 --out OUT/full-shard-0 --client full --known cancel
explore --all --stats --out OUT/steps/explore
run seeds --known cancel
report OUT --night 1
`,
		"./a": `sweep --for 8h --night 1 --out OUT/a-\d+-shard-0 --client ./a --known cancel
run seeds --client ./a --known cancel
report OUT --night 1 --client ./a
`,
	} {
		out := t.TempDir()
		requireStatus(t, 0, nightly(repo, ""), // the default duration
			append(env, "OUT="+out, "NIGHT=1", "KNOWN=cancel", "REGRESSIONS=seeds", "CLIENT="+client)...)
		commands, err := os.ReadFile(filepath.Join(out, "commands"))
		require.NoError(t, err)
		require.Regexp(t, "^"+want+"$", string(commands))
	}
}

// Each command's status must reach the step's file, which the report reads. Without a report, the script returns it.
func TestEveryFailureIsPassedOn(t *testing.T) {
	repo, env := stubTool(t, `case "$*" in $FAILING) exit "$STATUS" ;; esac`)
	for i, c := range []struct{ failing, step, driver string }{
		{"sweep */shard-0", "sweep", ""},
		{"sweep * --ops *", "sweep", ""},
		{"sweep * --client full", "sweep", ""},
		{"sweep *", "sweep", "a"},
		{"explore *", "explore", ""},
		{"run seeds", "regressions", ""},
		{"run seeds *", "regressions", "a"},
	} {
		status := 1 + i%4
		env := append(env, "REGRESSIONS=seeds", "DRIVER="+c.driver, "FAILING="+c.failing, fmt.Sprint("STATUS=", status))
		requireStatus(t, status, nightly(repo, "1s", "sweep", "explore", "regressions"), env...)

		out := t.TempDir()
		requireStatus(t, 0, nightly(repo, "1s"), append(env, "OUT="+out)...) // The stub's report passes.
		require.Equal(t, fmt.Sprintln(status), stepStatus(t, out, c.step), c.failing)
	}
	for status := 1; status <= 4; status++ {
		requireStatus(t, status, nightly(repo, "1s"), append(env, "FAILING=report *", fmt.Sprint("STATUS=", status))...)
	}
}

// attempts returns a function that runs steps of night 1 in a new directory, with a tool that exits with $STATUS.
func attempts(t *testing.T) (out string, attempt func(want int, steps string, env ...string) string) {
	repo, base := stubTool(t, `echo "ran $1"; [ -z "$KILL" ] || [ ! -s "$KILL" ] || kill -s KILL $PPID; exit "$STATUS"`)
	out = t.TempDir()
	base = append(base, "OUT="+out, "NIGHT=1", "REGRESSIONS=seeds", "STATUS=0")
	return out, func(want int, steps string, env ...string) string {
		t.Helper()
		return requireStatus(t, want, nightly(repo, "1s", strings.Fields(steps)...), slices.Concat(base, env)...)
	}
}

func TestFailureOfAStepStands(t *testing.T) {
	_, rebuilt := stubTool(t, "")
	for _, step := range []string{"sweep", "explore", "regressions"} {
		out, attempt := attempts(t)
		attempt(3, step, "STATUS=3")
		attempt(1, step, "STATUS=1")
		attempt(2, step, "SWEEP_FOR=soon")
		attempt(1, step, "PATH="+os.Getenv("PATH"), "GOFLAGS=-invalid")
		require.Contains(t, attempt(1, step, rebuilt[0]), "use another NIGHT")
		require.Equal(t, "1\n", stepStatus(t, out, step))

		// Other nights run the step, and the failed night leaves their results alone.
		attempt(4, step, "NIGHT=2", "STATUS=4")
		attempt(0, step, "NIGHT=10")
		require.NotContains(t, attempt(1, step), "ran ")
		attempt(4, step, "NIGHT=2")
		require.Equal(t, "0\n", stepStatus(t, out, step))
		require.Equal(t, "1 1\n4 2\n", failedNights(t, out, step))
	}
}

func failedNights(t *testing.T, out, step string) string {
	text, err := os.ReadFile(filepath.Join(out, "steps", step, "failed-nights"))
	require.NoError(t, err)
	return string(text)
}

func TestFailedStepFailsTheWholeNight(t *testing.T) {
	_, attempt := attempts(t)
	attempt(1, "explore", "STATUS=1")
	require.Contains(t, attempt(1, "regressions"), "use another NIGHT")
	attempt(1, "sweep", "CLIENT=./a")
	attempt(1, "report")
}

func TestFailedNightRunsItsRemainingSweeps(t *testing.T) {
	_, attempt := attempts(t)
	attempt(1, "sweep", "STATUS=1")
	require.Equal(t, 3, strings.Count(attempt(1, "sweep"), "ran sweep"))
}

func TestFailureOutlivesTheScript(t *testing.T) {
	out, attempt := attempts(t)
	attempt(-1, "sweep", "STATUS=1", "KILL="+filepath.Join(out, "steps/sweep/failed-nights"))
	attempt(1, "sweep")
}

func TestViolationOutranksAnEarlierStatus(t *testing.T) {
	repo, env := stubTool(t, `case "$*" in *--ops*) exit 1 ;; esac; exit 3`)
	requireStatus(t, 1, nightly(repo, "1s", "sweep"), env...)
}

// An earlier version recorded a failure only in the step's status.
func TestStepKeepsTheLatestFailedNights(t *testing.T) {
	out, attempt := attempts(t)
	attempt(0, "explore")
	dir := filepath.Join(out, "steps/explore")
	require.NoError(t, os.WriteFile(filepath.Join(dir, "exit-status"), []byte("1\n"), 0o666))
	attempt(1, "explore")

	var earlier []string
	for night := range 100 {
		earlier = append(earlier, fmt.Sprintf("4 old-%d\n", night))
	}
	require.NoError(t, os.WriteFile(filepath.Join(dir, "failed-nights"), []byte(strings.Join(earlier, "")), 0o666))
	attempt(0, "explore", "NIGHT=2")
	require.Equal(t, strings.Join(earlier[1:], "")+"1 1\n", failedNights(t, out, "explore"))
}

func TestShardPassesOnItsFailure(t *testing.T) {
	repo, env := stubTool(t, "exit 1")
	out := t.TempDir()
	requireStatus(t, 1, nightly(repo, "1s", "sweep"), append(env, "OUT="+out, "NIGHT=1", "JOB_COMPLETION_INDEX=3")...)
	require.Equal(t, "1\n", stepStatus(t, out, "sweep-3"))
	require.FileExists(t, filepath.Join(out, "steps/sweep-3/seconds"))
}

// Cron sets a short PATH, and a service manager may set no HOME.
func TestMinimalEnvironment(t *testing.T) {
	repo, env := stubTool(t, `case $PATH: in */usr/local/go/bin:*) test -d "$HOME" ;; *) exit 1 ;; esac`)
	c := nightly(repo, "1s", "sweep")
	c.Env = []string{strings.SplitAfter(env[0], ":")[0] + "/usr/bin:/bin", env[1]}
	requireStatus(t, 0, c)
}

func TestUnwritableResultsFailTheRun(t *testing.T) {
	repo, env := stubTool(t, "")
	requireStatus(t, 2, nightly(repo, "1s"), append(env, "OUT=/dev/null/findings")...)
}

// Even if the command that a signal reaches exits with status 0, the nightly run has not passed.
func TestSignalFailsTheRun(t *testing.T) {
	repo, env := stubTool(t, `trap 'exit 0' TERM; kill $PPID; while sleep 0.01; do :; done`)
	out := t.TempDir()
	printed := requireStatus(t, 143, nightly(repo, "1s", "explore", "sweep", "report"), append(env, "OUT="+out)...)
	require.Regexp(t, `repeat the command with NIGHT=\d{4}-`, printed)
	require.Equal(t, "143\n", stepStatus(t, out, "explore"))
	require.Empty(t, stepStatus(t, out, "sweep"))
}

// stepStatus returns the contents of a step's status file, whichever client's name precedes the step's.
func stepStatus(t *testing.T, out, step string) string {
	names, _ := filepath.Glob(filepath.Join(out, "steps", "*"+step, "exit-status"))
	require.Len(t, names, 1)
	text, err := os.ReadFile(names[0])
	require.NoError(t, err)
	return string(text)
}

func TestFailedBuildLeavesTheStepsUnfinished(t *testing.T) {
	repo, env := stubTool(t, "")
	out := t.TempDir()
	requireStatus(t, 0, nightly(repo, "1s"), append(env, "OUT="+out)...)
	requireStatus(t, 2, nightly(repo, "1s"), "OUT="+out, "GOFLAGS=-invalid")
	require.Empty(t, stepStatus(t, out, "sweep"))
	require.Empty(t, stepStatus(t, out, "explore"))
}

func TestJobsMustAllSucceed(t *testing.T) {
	repo, env := stubTool(t, "")
	env = append(env, "NIGHT=1")
	requireStatus(t, 3, nightly(repo, "1s", "jobs"), append(env, "JOBS=success")...) // No job uploaded a step.
	requireStatus(t, 0, nightly(repo, "1s", "sweep"), env...)
	for jobs, want := range map[string]int{"success success": 0, "success cancelled": 3, "failure success": 3, "": 3} {
		requireStatus(t, want, nightly(repo, "1s", "jobs"), append(env, "JOBS="+jobs)...)
	}
}

func TestIgnoredSignalsStayIgnored(t *testing.T) {
	repo, env := stubTool(t, "kill -s HUP 0; kill -s INT 0")
	c := exec.Command("sh", "-c", "trap '' HUP INT; exec .ci/nightly sweep")
	c.Dir, c.Env = repo, os.Environ()
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	requireStatus(t, 0, c, env...)
}

func TestRemovedResultsFailTheStep(t *testing.T) {
	repo, env := stubTool(t, `mv "$OUT" "$OUT.gone"`)
	require.Contains(t, requireStatus(t, 2, nightly(repo, "1s", "explore"), env...), "was removed during the run")
}

func TestOverlappingRunDoesNotPass(t *testing.T) {
	// While the second step runs, another night marks the first, which has failed.
	repo, env := stubTool(t, `case $1 in explore) exit 1 ;; run) echo other >"$OUT/steps/explore/night" ;; esac`)
	c := nightly(repo, "1s", "explore", "regressions", "report")
	require.Contains(t, requireStatus(t, 2, c, append(env, "REGRESSIONS=seeds")...), "another run took it over")
}

func TestClientsOfOneNightKeepTheirSteps(t *testing.T) {
	repo, env := stubTool(t, "")
	out := t.TempDir()
	for _, driver := range []string{"a", "b"} {
		requireStatus(t, 0, nightly(repo, "1s", "sweep"), append(env, "OUT="+out, "NIGHT=1", "DRIVER="+driver)...)
	}
	steps, err := os.ReadDir(filepath.Join(out, "steps"))
	require.NoError(t, err)
	require.Len(t, steps, 2)
}

func TestDroppedStepDoesNotReportAnEarlierNight(t *testing.T) {
	repo, env := stubTool(t, "")
	require.Contains(t, requireStatus(t, 0, nightly(repo, "1s", "regressions", "report"), env...), " --night ")
}

func TestLinkedRegressionsRun(t *testing.T) {
	repo, env := stubTool(t, "exit 1")
	dir := t.TempDir()
	require.NoError(t, os.Symlink(filepath.Join(repo, "seeds"), filepath.Join(dir, "linked")))
	requireStatus(t, 1, nightly(repo, "1s", "regressions"), append(env, "REGRESSIONS="+dir)...)
}

func TestHiddenFilesAreNoRegressions(t *testing.T) {
	repo, env := stubTool(t, `[ "$1" != run ]`)
	dir := filepath.Join(t.TempDir(), ".regressions")
	require.NoError(t, os.Mkdir(dir, 0o777))
	require.NoError(t, os.Symlink("user@host", filepath.Join(dir, ".#a.replay")))
	requireStatus(t, 0, nightly(repo, "1s", "regressions"), append(env, "REGRESSIONS="+dir)...)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "a.replay"), nil, 0o666))
	for _, name := range []string{".", "a.replay", ".#a.replay"} { // The directory, a single file and a broken link.
		requireStatus(t, 1, nightly(repo, "1s", "regressions"), append(env, "REGRESSIONS="+filepath.Join(dir, name))...)
	}
}

func TestSweepDuration(t *testing.T) {
	repo, env := stubTool(t, "")
	for duration, half := range map[string]string{
		"1h30m": "2700000ms", "1.5h": "2700000ms", "1m08s": "34000ms", "100ms": "50ms", "": "14400000ms",
	} {
		require.Contains(t, requireStatus(t, 0, nightly(repo, duration, "sweep"), env...), "--for "+half)
	}
	for _, duration := range []string{"0s", "10", "1h30", "-1h", "1d"} {
		require.Contains(t, requireStatus(t, 2, nightly(repo, duration, "sweep"), env...), "is not a duration")
	}
}
