// Package simtest_test is a user's test, for BenchmarkInterfaces to time.
package simtest_test

import (
	"testing"

	"ticketing/sim/simtest"
)

func TestSeeds(t *testing.T) { simtest.Run(t, simtest.Options{}) }
