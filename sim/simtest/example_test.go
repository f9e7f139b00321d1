package simtest_test

import (
	"testing"

	"ticketing/client/demux"
	"ticketing/sim/simtest"
)

// newCore makes the core that is tested.
func newCore(o demux.Options) (demux.Core, error) { return demux.New(o) }

func Example() {
	// In a file of your tests:
	//
	//	func TestSeeds(t *testing.T) { … }
	var t *testing.T

	simtest.Run(t, simtest.Options{Core: newCore})
}
