package simtest

import "ticketing/sim/internal/reference"

// Lockstep runs a core in lockstep with the reference model.
type Lockstep = reference.Lockstep

// The reference model, for the data-driven tests of a core.
var (
	NewReference = reference.New
	NewLockstep  = reference.NewLockstep
	FormatEffect = reference.FormatEffect
)
