// Package timeline turns a run into data: what happened, in which order, and what led to what. The trace, the story in
// sentences, JSON lines, the page and the Perfetto file all come from it.
//
// # Format
//
// The JSON form has one object a line. Its only field says what the line is:
//
//	{"run":{"version":1,"seed":"7554","scenario":"cancel-storm","verdict":"violation","property":"specification",…}}
//	{"connection":{"id":1,"client":"0","number":"1","node":"0","dialled":3,"opened":4}}
//	{"event":{"n":5,"step":3,"at_ns":0,"kind":"frame-written","text":"client 0 writes …","client":"0",…}}
//	{"detail":{"step":3,"at_ns":0,"kind":"write-started","text":"client 0 starts a write of 43 bytes …"}}
//	{"message":{"id":1,"connection":1,"from":"client","label":"acquire a","sent":5,"fate":"under way",…}}
//	{"fact":{"text":"…","event":9}}
//	{"odds":{"step":3,"at_ns":0,"failures":59,"worlds":64,"turn":true}}
//	{"state":"world after step 3 at …"}
//
// The run comes first, then connections, events and details in the order in which they happened, messages, facts,
// odds, and a state. The types of this package describe the fields. A field without a value is left out.
//
// Names are text, also where they look like numbers: clients, callers, nodes, locks, owners and tokens. A token can
// be greater than 2^53. Events, connections and messages are numbered from 1. All texts use the same names. A name
// that is too long has its middle left out, and stands whole in the legend of the run.
//
// Three kinds of events are no events of the world (package event). If a client violates the specification, asked
// says what the protocol asks for, and did what the client did, if no other event shows that. After apart, a client
// remembers something else than the specification does. This can be long before the client does something wrong.
//
// A reader ignores fields and lines that it does not know. Version changes when a field gets another meaning.
package timeline

// Version is the version of the format.
const Version = 1

// Timeline is a run as data.
type Timeline struct {
	Run         Run
	Connections []Connection
	Events      []Event // with the details
	Messages    []Message
	Evidence    []Evidence
	Estimates   []Estimate
	State       string // of every part of the world after some step, if somebody asked for it
}

// Run says what ran and how it ended.
type Run struct {
	Version   int      `json:"version"`
	Seed      string   `json:"seed"`
	Scenario  string   `json:"scenario"`
	Verdict   string   `json:"verdict"`            // pass, violation, assumption, inconclusive or disagreement
	Property  string   `json:"property,omitempty"` // ID of what is violated
	Title     string   `json:"title,omitempty"`    // what went wrong, for a headline
	Statement string   `json:"demands,omitempty"`  // what the property demands
	Rules     []string `json:"rules,omitempty"`    // IDs of the rules of the protocol that demand this
	Rule      string   `json:"rule,omitempty"`     // ID of the rule of the protocol that is broken first
	RuleText  string   `json:"rule_text,omitempty"`
	Step      int64    `json:"step"`  // in which the failure showed
	At        int64    `json:"at_ns"` // and when
	Steps     int64    `json:"steps"` // of the whole run
	Hash      string   `json:"hash"`  // of all events
	Build     string   `json:"build,omitempty"`
	Command   string   `json:"command,omitempty"`     // repeats the run
	Shrunk    int64    `json:"shrunk_from,omitempty"` // steps of the run from which this one was shrunk
	State     string   `json:"state,omitempty"`       // what became of the recorded case that ran

	Nodes   int    `json:"nodes"`
	Clients int    `json:"clients"`
	Callers int    `json:"callers"`          // of each client
	Locks   []Name `json:"locks"`            // that have a part in the run
	Legend  []Name `json:"legend,omitempty"` // all other names that are shortened
}

// Name is a name that the texts use, and the whole one that it stands for.
type Name struct {
	Name  string `json:"name"`
	Whole string `json:"whole"`
}

// Connection is a connection between a client and a node. Both sides have the same number for it.
type Connection struct {
	ID      int    `json:"id"`
	Client  string `json:"client"`
	Process int    `json:"process,omitempty"` // of the client: how often it had crashed before
	Number  string `json:"number"`            // as in "connection 2 of client 0". It begins again with each process
	Node    string `json:"node"`
	// The events of its life; 0: it did not happen.
	Dialled int `json:"dialled"`
	Opened  int `json:"opened,omitempty"`
	Closed  int `json:"closed,omitempty"` // by the client
	Ended   int `json:"ended,omitempty"`  // nothing of it follows
}

// Event is one thing that happened.
type Event struct {
	N    int    `json:"n,omitempty"` // its number; 0: it is a detail, which says more about the event before
	Step int64  `json:"step"`        // for --at
	At   int64  `json:"at_ns"`
	Kind string `json:"kind"` // see package event
	Text string `json:"text"` // a sentence that makes sense alone

	Client     string `json:"client,omitempty"`
	Caller     string `json:"caller,omitempty"` // of the client
	Node       string `json:"node,omitempty"`
	Connection int    `json:"connection,omitempty"` // its ID
	Message    int    `json:"message,omitempty"`    // that is sent or read
	Lock       string `json:"lock,omitempty"`
	Owner      string `json:"owner,omitempty"`
	Token      string `json:"token,omitempty"`
	Lease      uint32 `json:"lease_ms,omitempty"`
	Wait       uint32 `json:"wait_ms,omitempty"`
	Operation  string `json:"operation,omitempty"` // of the caller: acquire, release, second release, …
	Outcome    string `json:"outcome,omitempty"`
	Reason     string `json:"reason,omitempty"` // why a connection is closed, or a request was not sent
	Fault      string `json:"fault,omitempty"`  // its name, if the event is something that the world did to the client

	Causes []int `json:"because,omitempty"` // the events that led to it
	Causal bool  `json:"led,omitempty"`     // it led to the failure, or shows it
}

// Message is one request or reply.
type Message struct {
	ID         int    `json:"id"`
	Connection int    `json:"connection"`
	From       string `json:"from"`  // client or node
	Label      string `json:"label"` // a few words
	Sent       int    `json:"sent"`  // event
	Read       int    `json:"read,omitempty"`
	Fate       Fate   `json:"fate"`
	Origin     string `json:"origin,omitempty"` // of a reply: "repeated" or "forged". Else it is true
	For        string `json:"for,omitempty"`    // of a request: "caller 0 of client 0", or "client 0 itself"
}

// Fate says what became of a message.
type Fate string

// The fates.
const (
	Read     Fate = "read"
	Ignored  Fate = "ignored"   // it arrived, and the other side did not read it
	Late     Fate = "late"      // it arrived after the other side had closed the connection
	Lost     Fate = "lost"      // it never arrives
	Cut      Fate = "cut"       // only its beginning was sent, or arrives
	Unsent   Fate = "unsent"    // no byte of it was sent
	UnderWay Fate = "under way" // it was still under way at the end of the run
)

// Evidence is one of the facts that contradict each other.
type Evidence struct {
	Text  string `json:"text"`
	Event int    `json:"event,omitempty"` // that shows it. If the fact is that something is missing: what asked for it
}

// Estimate says how many worlds fail alike that begin like the run, up to a step, and go on at random.
type Estimate struct {
	Step     int64 `json:"step"`
	At       int64 `json:"at_ns"`
	Failures int   `json:"failures"`
	Runs     int   `json:"worlds"`
	Turn     bool  `json:"turn,omitempty"` // this step is the turning point: it raises the odds most
}
