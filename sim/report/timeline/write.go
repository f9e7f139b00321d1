package timeline

import (
	"encoding/json"
	"io"
)

// WriteJSON writes the JSON form.
func (s *Timeline) WriteJSON(w io.Writer) error {
	out := json.NewEncoder(w)
	out.SetEscapeHTML(false)
	var err error
	write := func(kind string, value any) {
		if err == nil {
			err = out.Encode(map[string]any{kind: value})
		}
	}
	write("run", &s.Run)
	for i := range s.Connections {
		write("connection", &s.Connections[i])
	}
	for i := range s.Events {
		if e := &s.Events[i]; e.N > 0 {
			write("event", e)
		} else {
			write("detail", e)
		}
	}
	for i := range s.Messages {
		write("message", &s.Messages[i])
	}
	for i := range s.Evidence {
		write("fact", &s.Evidence[i])
	}
	for i := range s.Estimates {
		write("odds", &s.Estimates[i])
	}
	if s.State != "" {
		write("state", s.State)
	}
	return err
}
