package worker

// SimulatorCPU lets a test lower the limit, so that it need not wait half a minute for a hang.
var SimulatorCPU = &simulatorCPU
