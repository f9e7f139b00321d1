//go:build unix

package child

import (
	"os/exec"
	"sync"
	"syscall"
)

// Launch starts cmd in a new process group, which is killed when stop is called or this process ends, even by SIGKILL.
// Only a descendant that leaves the group escapes. The caller must call stop, and still has to wait for cmd.
func Launch(cmd *exec.Cmd) (stop func(), err error) {
	// The group's leader waits for the end of a pipe that only this process holds open.
	guard := exec.Command("/bin/sh", "-c", "trap '' HUP INT TERM; read line; kill -s KILL 0")
	guard.Env = []string{}
	guard.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if _, err := guard.StdinPipe(); err != nil { // guard keeps the pipe until Wait
		return nil, err
	}
	if err := guard.Start(); err != nil {
		return nil, err
	}
	stop = sync.OnceFunc(func() {
		syscall.Kill(-guard.Process.Pid, syscall.SIGKILL)
		if cmd.Process != nil {
			cmd.Process.Kill() // in case it has left the group
		}
		guard.Wait()
	})

	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: guard.Process.Pid}
	if err := cmd.Start(); err != nil {
		stop()
		return nil, err
	}
	return stop, nil
}
