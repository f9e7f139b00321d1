package main

import (
	"errors"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// A debugger sees only the process that it has started. This test plays the debugger, and the core ends any process
// other than a worker with the status 9.
func TestCoreRunsInATracedProcess(t *testing.T) {
	runtime.LockOSThread() // Only the thread that has started a process may trace it.
	defer runtime.UnlockOSThread()

	run := exec.Command("ticketcrash", "run", "1", "--scenario=first-call")
	run.Env = append(os.Environ(), "CRASH=outside-worker", "TICKETING_DEBUGGER=")
	run.SysProcAttr = &syscall.SysProcAttr{Ptrace: true}
	err := run.Start()
	if errors.Is(err, syscall.EPERM) || errors.Is(err, syscall.ENOSYS) {
		t.Skip("this system forbids ptrace, and so any debugger")
	}
	require.NoError(t, err)
	defer run.Process.Release()

	for {
		var status syscall.WaitStatus
		_, err := syscall.Wait4(run.Process.Pid, &status, 0, nil)
		require.NoError(t, err)
		if !status.Stopped() {
			require.Equal(t, 9, status.ExitStatus())
			return
		}

		signal := status.StopSignal()
		if signal == syscall.SIGTRAP { // This stop is the start of the program, and no signal for it.
			signal = 0
		}
		_ = syscall.PtraceCont(run.Process.Pid, int(signal)) // It fails if another thread has just ended the process.
	}
}
