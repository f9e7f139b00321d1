package adapter

import (
	"io"
	"strconv"

	"ticketing/model/trace"
)

// The IDs of properties whose violations any client may report.
const (
	PropertyDivergence = "reference-model" // the client differs from its reference model
	PropertyPanic      = "panic"
	PropertyContract   = "contract" // the client breaks the contract of [Client]
	PropertyHang       = "hang"
	PropertyCloseLeak  = "close-leak"       // something is left after Shutdown
	PropertyDriver     = "client-driver"    // the I/O loop breaks its contract with the core
	PropertyReports    = "client-reports"   // a caller does not get what the core decided
	PropertyRedaction  = "client-redaction" // the secret appears in a log or an error

	PropertyDeterminism = "client-determinism" // the same inputs lead to different effects
)

// ContractViolation returns a violation of [PropertyContract]. The text must not vary with the seed.
func ContractViolation(text string) *trace.Failure {
	return &trace.Failure{Property: PropertyContract, Site: strconv.Quote(text), Notes: []string{text}}
}

// A SelfChecker is a Client that checks its own internals, for example against a reference model.
type SelfChecker interface {
	// Finding returns the first failure since Start, or nil. The simulator asks after every Step.
	Finding() *Finding
}

// A Finding is a failure after which a client can go on. The simulator adds its time and step. If it has a State or
// effects, the simulator also sets Event to the latest input, and Got and Want to Extra and Missing.
type Finding struct {
	trace.Failure
	Extra   []Effect // effects that only the client produced
	Missing []Effect // effects that only the reference model produced
}

// An Inspector is a Client that can show its state in reports.
type Inspector interface {
	// Orphans yields the grants that the client is about to release because no caller has them.
	Orphans(yield func(key string, token uint64))
	// Dump writes the state as indented lines for people, without the secret.
	Dump(now trace.Time, out io.Writer)
}
