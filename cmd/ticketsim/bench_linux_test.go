package main

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ticketing/client"
	"ticketing/sim/tool/exit"
)

const benchRun = "ticketsim run 3 --scenario swarm --nodes 3 --clients 2 --callers 8 --keys 8 --ops $N"

// interfaces lists the shell commands that BenchmarkInterfaces times. $N is the size of the input, and $OUT an unused
// file name.
var interfaces = []struct {
	name           string
	small          int
	setUp, command string
	status         exit.Status
}{
	{name: "run", small: 3000, command: benchRun},
	{name: "run--record", small: 3000, command: "rm -f $OUT; " + benchRun + " --record $OUT"},
	{name: "run--history", small: 3000, command: benchRun + " --history $OUT"},
	{name: "run--html", small: 3000, command: benchRun + " --html $OUT"},
	{name: "run--json", small: 3000, command: benchRun + " --json"},
	{name: "run--trace", small: 3000, command: benchRun + " --trace"},
	{name: "replay", small: 3000, setUp: benchRun + " --record $OUT", command: "ticketsim run $OUT"},
	{name: "long-run", small: 100_000, command: benchRun},
	{name: "guest", small: 30, setUp: benchRun + " --client full", command: benchRun + " --client full"},
	{name: "sweep", small: 1000, command: "ticketsim sweep --seeds 0..$N"},
	{
		name: "failing-sweep", small: 1000, status: exit.Violation,
		command: "SHRINK_STEPS=3000000 ticketbad sweep --seeds 0..$N",
	},
	{name: "simtest", small: 200, command: "simtest.test -test.short=$((N == 200))"},
	{name: "check", small: 10_000, setUp: benchRun + " --history $OUT", command: "ticketsim check $OUT"},
	{
		name: "report", small: 3, command: "ticketsim report $OUT*",
		setUp: "for i in $(seq $N); do ticketsim sweep --seeds ${i}00..${i}99 --out $OUT$i; done",
	},
	{
		name: "explore", small: 50_000, status: exit.Unknown,
		command: "ticketsim explore --scope late-grant --max-states $N",
	},
}

// BenchmarkInterfaces measures each program as users call it, on a small input and on one ten times as large. It
// reports the CPU time of all processes, and the resident memory of the largest. Look for these ratios:
//
//   - No large input costs much more than ten times the small one.
//   - Replaying, --record, --history and --html cost at most five times a plain run.
//   - A run of a million operations fits into 500 MB.
func BenchmarkInterfaces(b *testing.B) {
	bin := b.TempDir()
	for _, args := range [][]string{
		{"build", "-o", bin, ".", "../ticketd"},
		{"test", "-c", "-o", bin, "./testdata/simtest"},
	} {
		out, err := exec.Command("go", args...).CombinedOutput()
		require.NoError(b, err, "%s", out)
	}
	b.Setenv("PATH", bin+string(filepath.ListSeparator)+os.Getenv("PATH"))

	for _, c := range interfaces {
		for _, n := range []int{c.small, 10 * c.small} {
			b.Run(fmt.Sprint(c.name, "/n=", n), func(b *testing.B) {
				b.Setenv("OUT", filepath.Join(b.TempDir(), "out"))
				b.Setenv("N", strconv.Itoa(n))
				runShell(b, c.setUp, exit.Passed)
				measure(b, func() *os.ProcessState { return runShell(b, c.command, c.status) })
			})
		}
	}
	for _, n := range []int{7000, 70_000} {
		b.Run(fmt.Sprint("ticketd/n=", n), func(b *testing.B) {
			measure(b, func() *os.ProcessState { return holdLocks(b, n) })
		})
	}
}

// measure reports the cost of the processes that run starts, including their children.
func measure(b *testing.B, run func() *os.ProcessState) {
	var cpu time.Duration
	var peakKiB int64
	for b.Loop() {
		ended := run()
		cpu += ended.UserTime() + ended.SystemTime()
		peakKiB = max(peakKiB, int64(ended.SysUsage().(*syscall.Rusage).Maxrss))
	}
	b.ReportMetric(cpu.Seconds()/float64(b.N), "cpu-sec/op")
	b.ReportMetric(float64(peakKiB)*1024/1e6, "peak-MB")
}

func runShell(b *testing.B, command string, want exit.Status) *os.ProcessState {
	var stderr strings.Builder
	cmd := exec.Command("sh", "-ec", command)
	cmd.Stderr = &stderr
	err := cmd.Run()
	require.EqualValues(b, want, cmd.ProcessState.ExitCode(), "%v: %s", err, &stderr)
	return cmd.ProcessState
}

// holdLocks starts ticketd, takes n locks through our client, releases them, and stops ticketd. The client's time shows
// only in ns/op.
func holdLocks(b *testing.B, n int) *os.ProcessState {
	server := exec.CommandContext(b.Context(), "ticketd", "--listen", "127.0.0.1:0")
	stdout, err := server.StdoutPipe()
	require.NoError(b, err)
	require.NoError(b, server.Start())
	var addr string
	for lines := bufio.NewScanner(stdout); addr == "" && lines.Scan(); {
		_, addr, _ = strings.Cut(lines.Text(), "listening on ")
	}
	c, err := client.New(client.Options{Addrs: []string{addr}, MaxHeld: n})
	require.NoError(b, err)

	grants := make([]*client.Grant, n)
	forEach(b, n, func(i int) (err error) {
		grants[i], _, err = c.Acquire(b.Context(), strconv.Itoa(i),
			client.AcquireOptions{Wait: time.Minute, Lease: time.Hour})
		return err
	})
	forEach(b, n, func(i int) error {
		_, err := grants[i].Release(b.Context())
		return err
	})

	require.NoError(b, c.Close(b.Context()))
	require.NoError(b, server.Process.Signal(os.Interrupt))
	require.NoError(b, server.Wait())
	return server.ProcessState
}

// forEach calls do with 0 to n-1, on 64 goroutines.
func forEach(b *testing.B, n int, do func(i int) error) {
	const callers = 64
	var running sync.WaitGroup
	for caller := range callers {
		running.Go(func() {
			for i := caller; i < n && !b.Failed(); i += callers {
				assert.NoError(b, do(i))
			}
		})
	}
	running.Wait()
	if b.Failed() {
		b.FailNow()
	}
}
