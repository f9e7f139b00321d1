package main

import (
	"bufio"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
)

var (
	printKind = os.Getenv("PRINT")

	// early has kept os.Stdout from before main began.
	early = log.New(os.Stdout, "", 0)

	latestStep atomic.Int64 // the time of the core's latest step
)

// printingStep prints what $PRINT says, and is then crashingStep.
func printingStep(core demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
	switch {
	case printKind == "every-way" && in.Kind == demux.InputAcquire:
		fmt.Println("by fmt")
		println("by println")
		early.Print("by a logger")
		fmt.Fprint(os.Stderr, "without a newline")
	case printKind == "last-words" && in.Kind == demux.InputCancel:
		fmt.Println("fatal error: only a print")
		debug.PrintStack()
		fmt.Print("last words")
	case printKind == "second-run" && now < demux.Time(latestStep.Swap(int64(now))) && stepsTaken.Add(1) == 1:
		fmt.Println("the second run begins") // A single client's clock goes back only between runs.
	case printKind == "much":
		fmt.Println(strings.Repeat("x", 10_000))
	case printKind == "endless":
		for {
			fmt.Println("again")
		}
	}
	return crashingStep(core, now, in)
}

// While nobody reads the output of ticketsim, a print of the core blocks. That must not count as a hang.
func TestSlowReaderOfPrintsCausesNoHang(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("on Windows, a worker process cannot ask whether its pipe is full")
	}
	run := exec.Command("ticketcrash", "run", "1", "--scenario=calm", "--ops=64") // enough to fill the pipes
	run.Env = append(os.Environ(), "PRINT=much", "STEP_CPU=200ms")
	stderr, err := run.StderrPipe()
	require.NoError(t, err)
	require.NoError(t, run.Start())

	prints := bufio.NewReader(stderr)
	_, err = prints.ReadString('\n')
	require.NoError(t, err)
	time.Sleep(600 * time.Millisecond) // On a slow machine the test may prove less, but it still passes.
	rest, err := io.ReadAll(prints)
	require.NoError(t, err)
	require.NoError(t, run.Wait())

	// A worker that is taken to hang is replaced, and the run then passes without its remaining prints.
	again := exec.Command("ticketcrash", run.Args[1:]...)
	again.Env = run.Env
	var all strings.Builder
	again.Stderr = &all
	require.NoError(t, again.Run())
	require.Equal(t, strings.Count(all.String(), "\n"), 1+strings.Count(string(rest), "\n"))
}
