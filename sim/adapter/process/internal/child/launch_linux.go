package child

import (
	"os/exec"
	"sync"
	"syscall"
)

// launch starts cmd in a new process group. The group is killed when stop is called or when the current process dies,
// even from SIGKILL. Only descendants that leave the group survive. The caller must call both stop and cmd.Wait.
func launch(cmd *exec.Cmd) (stop func(), err error) {
	// The group leader is a shell that waits for EOF on a pipe held open only by this process, then kills the group.
	guard := exec.Command("/bin/sh", "-c", "trap '' HUP INT TERM; read line; kill -s KILL 0")
	guard.Env = []string{}
	guard.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if _, err := guard.StdinPipe(); err != nil { // the pipe stays open until guard.Wait
		return nil, err
	}
	if err := guard.Start(); err != nil {
		return nil, err
	}
	stop = sync.OnceFunc(func() {
		syscall.Kill(-guard.Process.Pid, syscall.SIGKILL)
		if cmd.Process != nil {
			cmd.Process.Kill() // in case it left the group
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
