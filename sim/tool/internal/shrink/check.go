package shrink

import (
	"errors"
	"fmt"

	"ticketing/sim"
	"ticketing/sim/property"
)

// Check returns an error explaining why res cannot be shrunk, or nil if shrinking is worth trying. Only
// reproducible violations of a client property or server assumption can be shrunk.
func Check(res *sim.Result) error {
	switch {
	case res.Verdict == sim.Pass:
		return errors.New("the run passes, so there is nothing to shrink")
	case res.Verdict != sim.Violation && res.Verdict != sim.Assumption:
		return fmt.Errorf("the verdict is %v: only a violation can be shrunk", res.Verdict)
	case property.NeedsRepeat(res.Property):
		return errors.New("a difference between two runs cannot be shrunk")
	case res.Crashed():
		return errors.New("a run that crashes, hangs or runs out of memory cannot be shrunk")
	}
	return nil
}
