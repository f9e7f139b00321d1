package adapter

import (
	"strconv"

	"ticketing/model/trace"
)

// The IDs of properties whose violations any client may report.
const (
	PropertyPanic     = "panic"
	PropertyInterface = "client-interface" // the client breaks the rules of the interface [Client]
	PropertyHang      = "hang"
	PropertySlotLeak  = "slot-leak"        // a slot of a table is neither in use nor free
	PropertyCloseLeak = "close-leak"       // something is left after Shutdown
	PropertyLeak      = "leak"             // goroutines or sockets pile up during a run
	PropertyIOLoop    = "client-io-loop"   // the I/O loop breaks its contract with the core
	PropertyReports   = "client-reports"   // a caller does not get what the core decided
	PropertyRedaction = "client-redaction" // the secret appears in a log or an error

	PropertyDeterminism = "client-determinism" // the same inputs lead to different effects
)

// InterfaceViolation returns a violation of [PropertyInterface]. The text must not vary with the seed.
func InterfaceViolation(text string) *trace.Failure {
	return &trace.Failure{Property: PropertyInterface, Site: strconv.Quote(text), Notes: []string{text}}
}

// A SelfChecker is a Client that checks its own internals, for example its tables for leaks.
type SelfChecker interface {
	// Findings returns the failures that the latest Start or Step found, even if that call failed. The simulator adds
	// the time and the step, and ignores repeats. Unlike an error from Step, a finding does not end the run.
	Findings() []*trace.Failure
}

// A Logger is a Client that has a log, such as what it prints. Reports show the log, and no check or hash sees it.
type Logger interface {
	// TakeLog returns the lines since the last call. They must be printable, and bounded in number and length. The
	// simulator asks after every Start and Step, even one that has failed.
	TakeLog() []string
}

// A StackDumper is a Client that can show what its goroutines are doing.
type StackDumper interface {
	// Stacks returns their stack traces as printable lines, or nil if the client has crashed. The simulator asks only
	// when a run is over, so the call may disturb the client.
	Stacks() []string
}

// An Inspector is a Client that can show its orphans in a trace.
type Inspector interface {
	// Orphans yields the grants that the client is about to release because no caller has them.
	Orphans(yield func(key string, token uint64))
}
