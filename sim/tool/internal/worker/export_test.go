package worker

import "os/exec"

// SimulatorCPU lets a test lower the limit, so that it need not wait half a minute for a hang.
var SimulatorCPU = &simulatorCPU

// Command returns the running worker process of r.
func (r *Runner) Command() *exec.Cmd { return r.process.cmd }
