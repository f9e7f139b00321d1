package adapter

import (
	"context"
	"strconv"

	"ticketing/model/trace"
)

// Property IDs that any client may use when reporting a violation.
const (
	PropertyPanic     = "panic"
	PropertyInterface = "client-interface" // the client violates the requirements of [Client]
	PropertyHang      = "hang"
	PropertySlotLeak  = "slot-leak"        // a request will never end, or the core's tables disagree
	PropertyCloseLeak = "close-leak"       // a resource is still in use after Shutdown
	PropertyLeak      = "leak"             // goroutines, threads or sockets pile up during a run
	PropertyIOLoop    = "client-io-loop"   // the I/O loop breaks its contract with the core
	PropertyReports   = "client-reports"   // a caller's result differs from the core's
	PropertyRedaction = "client-redaction" // the secret appears in a log or an error

	PropertyDeterminism = "client-determinism" // the same inputs lead to different effects
)

// SiteDeadlock is the [trace.Failure.Site] of a hang in which every goroutine is blocked.
const SiteDeadlock = "deadlock"

// InterfaceViolation returns a violation of [PropertyInterface]. The text must not vary with the seed.
func InterfaceViolation(text string) *trace.Failure {
	return &trace.Failure{Property: PropertyInterface, Site: strconv.Quote(text), Notes: []string{text}}
}

// A SelfChecker is a Client that checks its own internals, for example by looking for leaked table slots.
type SelfChecker interface {
	// Findings returns the failures detected by the latest Start or Step, even if that call failed. The simulator fills
	// in the time and step number and ignores duplicates. Unlike an error from Step, a finding does not end the run.
	Findings() []*trace.Failure
}

// A Logger is a Client that keeps a log, such as its console output. The log appears in reports but does not affect
// checks or hashes.
type Logger interface {
	// TakeLog returns the lines logged since the last call. They must be printable and bounded in number and length.
	// The simulator calls TakeLog after every Start and Step, including those that fail.
	TakeLog() []string
}

// A StackDumper is a Client that can show what its goroutines are doing.
type StackDumper interface {
	// Stacks returns the goroutines' stack traces as printable lines, or nil if the client crashed. It is called only
	// after a run fails or ends, so it may change the client's state, as long as it does so deterministically.
	Stacks() []string
}

// An Interrupter is a Client whose Start or Step can take seconds.
type Interrupter interface {
	// SetInterrupt makes Start and Step return host.Interrupted once ctx is done. It is called before the first Start.
	SetInterrupt(ctx context.Context)
}

// An Inspector is a Client that can list its orphaned grants for display in a trace.
type Inspector interface {
	// Orphans yields the grants the client is about to release because no caller received them.
	Orphans(yield func(key string, token uint64))
}
