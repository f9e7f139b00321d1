//go:build !unix

package child

import "os/exec"

// Launch starts cmd, which is killed when stop is called. This system has no process groups, so its descendants must
// end by themselves when stdin does. The caller must call stop, and still has to wait for cmd.
func Launch(cmd *exec.Cmd) (stop func(), err error) {
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	return func() { cmd.Process.Kill() }, nil
}
