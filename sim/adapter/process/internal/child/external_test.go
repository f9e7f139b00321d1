package child_test

import (
	"ticketing/sim/adapter/process/drivertest"
	"ticketing/sim/adapter/process/internal/child"
)

func init() { child.NeedDrivers, child.CC = drivertest.Need, drivertest.CC }
