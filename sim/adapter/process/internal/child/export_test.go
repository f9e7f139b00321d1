package child

import (
	"os/exec"
	"testing"
)

// These are the functions of package drivertest. It imports this package, so only an external test can import it.
var (
	NeedDrivers func(testing.TB)
	CC          func(args ...string) *exec.Cmd
)
