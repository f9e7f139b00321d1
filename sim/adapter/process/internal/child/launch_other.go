//go:build !unix

package child

import "os/exec"

// Launch starts cmd and returns a function that kills it. This platform has no process groups, so any descendants must
// exit on their own when stdin closes. The caller must call both stop and cmd.Wait.
func Launch(cmd *exec.Cmd) (stop func(), err error) {
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	return func() { cmd.Process.Kill() }, nil
}
