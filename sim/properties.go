package sim

import (
	"slices"

	"ticketing/checker"
	"ticketing/checker/invariant"
)

// Property is something that holds in every world unless there is a bug.
type Property invariant.Property

// The properties that this package judges itself.
const (
	Divergence        = "specification"
	Quiescence        = "no-rest"
	SlotLeak          = "lost-slot"
	Panic             = "panic"
	Hang              = "endless" // is found by package sweep, because that needs a clock
	ContractViolation = "misuse"
	Clone             = "clone-differs"
)

// FullClient is the scenario whose worlds run the whole client, with its goroutines: package sim/fullclient. Scenarios
// does not list it.
const FullClient = "full-client"

// The properties that only worlds of FullClient can violate.
const (
	ClientCrash     = "client-crash"
	ClientHang      = "client-hang"
	ClientRest      = "client-rest"
	ClientDriver    = "client-driver"
	ClientReports   = "client-reports"
	ClientRedaction = "client-redaction"
)

var own = []Property{
	{Divergence, "In every step the client does what the specification does.", nil,
		"The client does not follow the protocol."},
	{Quiescence, "After the faults stop, a world comes to rest.", []string{"deadline", "shut-down"},
		"The system does not come to rest after the faults have stopped."},
	{SlotLeak, "Each slot of the client's tables is used or free.", []string{"own-capacity"},
		"The client has lost memory in its tables."},
	{Panic, "The client does not panic.", nil,
		"The client crashed."},
	{Hang, "Each step of the client ends.", nil,
		"The client hangs."},
	{ContractViolation, "The client asks only for what its driver can do (package demux).",
		[]string{"generations", "order", "torn-stream"},
		"The client asked for something impossible."},
	{Clone, "Copies are encoded as their originals, and other states in another way, as a complete search needs.", nil,
		"The simulator copied a world wrongly."},
	{ClientCrash, "No goroutine of the client panics.", nil,
		"The client crashed."},
	{ClientHang, "Every call of the client ends in time.", []string{"deadline"},
		"A call of the client did not end in time."},
	{ClientRest, "After Close, no goroutine, connection or timer of the client is left.", []string{"shut-down"},
		"The client left something running after it was closed."},
	{ClientDriver, "The client gives its core every event once, in order and in time, and does what the core asks for.",
		[]string{"sent-per-frame", "generations"},
		"The client and its core misunderstood each other."},
	{ClientReports, "Callers get what the core has decided and the service has committed.", []string{"match"},
		"The client reported something that did not happen."},
	{ClientRedaction, "No log and no error has the credential.", []string{"redact"},
		"The client showed its credential."},
}

// Properties are all that is judged: the specification first, then what really happened, then the history.
func Properties() []Property {
	all := slices.Clone(own)
	for _, p := range invariant.Properties() {
		all = append(all, Property(p))
	}
	for _, p := range checker.Properties {
		all = append(all, Property(p))
	}
	return all
}

// FindProperty returns the property with this ID.
func FindProperty(id string) (Property, bool) {
	all := Properties()
	i := slices.IndexFunc(all, func(p Property) bool { return p.ID == id })
	if i < 0 {
		return Property{}, false
	}
	return all[i], true
}
