// Package timeline turns a run's trace into a human-readable explanation. Observe the run with a [Recorder], then call
// [Timeline.RunText] or [Timeline.WriteJSON] to render the result.
//
// A [Timeline] numbers the events, tracks what happened to each message, links events to their causes, and marks the
// evidence for a failure. The printed counterexample, the JSON output and the HTML run page are all rendered from it.
//
// # JSON format
//
// Each line is an object with a single field, which names the type of the line:
//
//	{"run":{"version":4,"seed":"7","scenario":"swarm","verdict":"violation","property":"ends-sent",…}}
//	{"connection":{"id":1,"client":"0","number":"1","node":"0","dialled":3,"opened":4}}
//	{"event":{"n":5,"step":3,"at_ns":0,"kind":"frame-written","text":"client 0 writes …","client":"0",…}}
//	{"detail":{"step":3,"at_ns":0,"kind":"write-started","text":"client 0 starts a write of 43 bytes …"}}
//	{"message":{"id":1,"connection":1,"from":"client","label":"acquire a","sent":5,"fate":"in flight",…}}
//	{"evidence":{"text":"…","event":9}}
//
// Lines appear in this order, except that events and details (minor, unnumbered events) are interleaved
// chronologically. This package's types document the fields; empty fields are omitted. Readers should ignore unknown
// fields and line types.
//
// Client log output appears as "detail" lines of kind "client-logged". If ticketsim is run with --stacks, goroutine
// stacks appear as "stacks" lines after the evidence.
//
// For a long run, the output contains only an [Excerpt] plus any earlier events relevant to the failure. If ticketsim
// is run with --trace, the full trace is appended as "detail" lines.
//
// Tokens are encoded as strings, because they can exceed 2^53 and would lose precision as JSON numbers. The IDs of
// clients, callers, nodes, locks and owners are strings too. Events, connections and messages are numbered from 1.
// These numbers serve only as cross-references within a timeline; the text and HTML formats identify events by step.
// Event text gives each lock a short name, and the run's "locks" field has its key.
package timeline

import (
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/summary"
)

// formatVersion is the version of the JSON format. It changes when a field is renamed or changes its meaning.
const formatVersion = 4

// A Timeline is the annotated trace of one run. Its methods need only exported fields, so package gob can send it to
// another process.
type Timeline struct {
	Run         Run
	Connections []Connection
	Events      []Event // numbered events and details, in chronological order
	Messages    []Message
	Evidence    []Evidence
	Stacks      []Stacks // empty unless the caller adds them
	Figures     *Figures // nil unless the caller adds them

	Result sim.Result
	IsLong bool // the run has over 200 numbered events, so only those that seem related to its failure are shown
	IsBare bool // no events were recorded, so only Result describes the run

	Keys   []string // see trace.Header.Keys
	Traced int      // number of events in the run's trace, including those that Events lacks
}

// Run identifies a run and gives its verdict.
type Run struct {
	Version int    `json:"version"`
	Seed    string `json:"seed,omitempty"`   // empty for model checker runs, and if Origin is set
	Origin  string `json:"origin,omitempty"` // such as "seed 7 of swarm", if the shrinker changed the scenario
	sim.Spec
	Verdict   string   `json:"verdict"`             // see sim.Verdict
	Property  string   `json:"property,omitempty"`  // ID of the violated property
	Title     string   `json:"title,omitempty"`     // headline that says what went wrong
	Statement string   `json:"statement,omitempty"` // what the property requires
	Rules     []string `json:"rules,omitempty"`     // IDs of the protocol rules behind the property
	Step      int64    `json:"step"`                // step in which the failure was detected
	At        int64    `json:"at_ns"`               // simulated time at which the failure was detected
	Steps     int64    `json:"steps"`               // length of the run
	Hash      string   `json:"hash"`                // hash of the trace
	Build     string   `json:"build,omitempty"`
	Command   string   `json:"command,omitempty"`     // command line that reproduces the run
	Shrunk    int64    `json:"shrunk_from,omitempty"` // number of steps before shrinking
	State     string   `json:"state,omitempty"`       // for a replay file, whether it still fails
	Why       string   `json:"why,omitempty"`         // what other runs showed, such as fuzzed ones
	Others    []string `json:"others,omitempty"`      // for a replay file, the IDs of the other failures found
	Excerpt   *Excerpt `json:"excerpt,omitempty"`     // nil if the timeline covers the whole run

	ShrinkNote string `json:"shrink_note,omitempty"` // why a shorter run may still exist
	LogDropped int    `json:"log_dropped,omitempty"` // number of older log lines dropped; see LogLinesMax

	// Explanation says what went wrong, in lines that complement the shown events. It is empty if the run passed.
	Explanation []string `json:"explanation,omitempty"`

	Nodes   int    `json:"nodes"`
	Clients int    `json:"clients"`
	Callers int    `json:"callers"` // callers per client
	Locks   []Name `json:"locks"`   // the keys that occur in the run

	Conditions   []string `json:"conditions,omitempty"`    // see trace.Header.Conditions
	Options      []string `json:"options,omitempty"`       // see trace.Header.Options; empty if the run passed
	FixedOptions string   `json:"fixed_options,omitempty"` // Spec.Options, which the field above hides

	Summary    summary.Summary   `json:"summary"`    // what the run tested
	Parameters []trace.Parameter `json:"parameters"` // randomly chosen run parameters
}

// Excerpt is the range of steps for which a long run's timeline keeps every event; see [StepsMax].
type Excerpt struct {
	First int64 `json:"first_step"`
	Last  int64 `json:"last_step"`
}

// Name pairs a lock's short name with its key.
type Name struct {
	Name string `json:"name"`
	Full string `json:"full"`
	// Quoted is the lock's key as formatted by [trace.Quote]. It is set only if the key differs from Name.
	Quoted string `json:"quoted,omitempty"`
}

// Connection is a connection between a client and a node.
type Connection struct {
	ID          int    `json:"id"`
	Client      string `json:"client"`
	Incarnation int    `json:"incarnation,omitempty"` // how many times the client had crashed before
	Number      string `json:"number"`                // the 2 in "connection 2"; restarts with each incarnation
	Node        string `json:"node"`                  // empty if the dialed address is not configured

	// These are event numbers, or 0 if the timeline has no such event.
	Dialled int `json:"dialled"`
	Opened  int `json:"opened,omitempty"`
	Closed  int `json:"closed,omitempty"` // the client closed the connection
	Ended   int `json:"ended,omitempty"`  // the client learned that the connection is gone

	requests, replies stream
	lastFault         int      // number of the latest fault event
	lastReply         int      // number of the latest reply that the client read
	orphans           []uint64 // tokens whose orphan release was written
}

// kindWant is the kind of a synthetic event that shows what an invariant required but the client failed to do.
const kindWant = "want"

// Event is a trace event, rendered as text and linked to its causes.
type Event struct {
	N    int    `json:"n,omitempty"` // event number, or 0 for a detail shown only in full traces
	Step int64  `json:"step"`
	At   int64  `json:"at_ns"`
	Kind string `json:"kind"` // the name of a trace.Kind, or "want"
	Text string `json:"text"` // a self-contained sentence

	// Brief is Text without what a reader can infer: the client if the run has only one, a frame's connection if the
	// client has no other, and an acquire's wait and lease if they are the caller's. A call's wait and lease are left
	// out if they cannot matter. Brief is empty for details.
	Brief string `json:"brief,omitempty"`

	Client     string `json:"client,omitempty"`
	Caller     string `json:"caller,omitempty"`
	Node       string `json:"node,omitempty"`
	Connection int    `json:"connection,omitempty"` // ID of the connection
	Message    int    `json:"message,omitempty"`    // ID of the message that is sent or read
	Lock       string `json:"lock,omitempty"`
	Owner      string `json:"owner,omitempty"`
	Token      string `json:"token,omitempty"`
	Lease      uint32 `json:"lease_ms,omitempty"`
	Wait       uint32 `json:"wait_ms,omitempty"`
	Operation  string `json:"operation,omitempty"` // acquire, release, extra release A, …
	Outcome    string `json:"outcome,omitempty"`
	Reason     string `json:"reason,omitempty"` // why a connection was closed, or why a request was not sent
	Fault      string `json:"fault,omitempty"`  // fault name, for fault events

	Causes []int `json:"causes,omitempty"` // numbers of the events that directly caused this one
	Causal bool  `json:"causal,omitempty"` // whether this event or log line helps explain the failure
	Shown  bool  `json:"shown,omitempty"`  // whether the text and the HTML page show the event by default

	IsEvidence bool  `json:"-"`
	Key        int16 `json:"-"` // see trace.Event.Key

	// Only the Recorder may read these fields.
	lifecycles lifecycles
	suffix     string      // what Text has beyond the text of raw
	raw        trace.Event // the event as it was emitted; zero for kindWant
}

// Message is one request or reply.
type Message struct {
	ID         int    `json:"id"`
	Connection int    `json:"connection"`
	From       string `json:"from"`           // "client" or "node"
	Label      string `json:"label"`          // short description of the frame
	Brief      string `json:"brief"`          // a shorter Label that fits on an arrow
	Sent       int    `json:"sent"`           // number of the event that wrote it
	Read       int    `json:"read,omitempty"` // number of the event that read it
	Fate       Fate   `json:"fate"`
	Origin     string `json:"origin,omitempty"` // "forged" or "sent twice" for a Byzantine reply
	For        string `json:"for,omitempty"`    // on whose behalf a request is sent, such as "caller 0 of client 0"
}

// Fate is the delivery status of a message.
type Fate string

// Possible values of Fate.
const (
	Read     Fate = "read"
	Ignored  Fate = "ignored"   // arrived, but the receiver did not read it
	Late     Fate = "late"      // arrived after the client closed the connection
	Lost     Fate = "lost"      // never arrived
	Cut      Fate = "cut"       // arrived only in part
	Unsent   Fate = "unsent"    // no bytes were sent
	InFlight Fate = "in flight" // still in flight when the run ended
)

// Evidence is an observation that helps demonstrate a failure.
type Evidence struct {
	Text  string `json:"text"`
	Event int    `json:"event,omitempty"` // number of the corresponding event, if any
}
