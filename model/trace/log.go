package trace

import "fmt"

// A LogLine is one line of a client's log output. It corresponds to a ClientLogged event.
//
// Client is None for lines printed in the simulator's own process. The client core, the simulator and the checkers all
// run in that process, so there is no way to tell which of them printed a line.
type LogLine struct {
	Step   int64  `json:"step"`
	At     Time   `json:"at_ns"`
	Client int16  `json:"client"`
	Text   string `json:"text"` // no trailing newline; always printable if logged by a client
}

// String returns the text prefixed with the client that logged it, if known.
func (l LogLine) String() string {
	if l.Client == None {
		return "printed: " + l.Text
	}
	return fmt.Sprintf("client %d logs: %s", l.Client, l.Text)
}

// Event converts the line to a ClientLogged event.
func (l LogLine) Event() *Event {
	return &Event{
		Step: l.Step, At: l.At, Kind: ClientLogged, Client: l.Client, Data: []byte(l.Text),
		Node: None, Key: None, Owner: Owner{Client: None},
	}
}
