package trace

import "fmt"

// A LogLine is one line of a client's log, as in an event of the kind ClientLogged. The core shares its process with
// the simulator and the checks, so what any of them prints is a line whose Client is None.
type LogLine struct {
	Step   int64  `json:"step"`
	At     Time   `json:"at_ns"`
	Client int16  `json:"client"`
	Text   string `json:"text"` // without the newline; a client's is printable
}

// String returns the line as a sentence that names the client, if it has one.
func (l LogLine) String() string {
	if l.Client == None {
		return "printed: " + l.Text
	}
	return fmt.Sprintf("client %d logs: %s", l.Client, l.Text)
}

// Event returns the line as an event of the kind ClientLogged.
func (l LogLine) Event() *Event {
	return &Event{
		Step: l.Step, At: l.At, Kind: ClientLogged, Client: l.Client, Data: []byte(l.Text),
		Node: None, Key: None, Owner: Owner{Client: None},
	}
}
