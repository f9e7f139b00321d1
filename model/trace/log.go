package trace

import "fmt"

// A LogLine is one line of a client's log, as in an event of the kind ClientLogged.
type LogLine struct {
	Step   int64  `json:"step"`
	At     Time   `json:"at_ns"`
	Client int16  `json:"client"`
	Text   string `json:"text"` // printable, and without the newline
}

// String returns the line as a sentence that names the client.
func (l LogLine) String() string { return fmt.Sprintf("client %d logs: %s", l.Client, l.Text) }
