package trace

// Failure is a contradiction between events.
type Failure struct {
	Property string   `json:"property"` // ID
	At       Time     `json:"at_ns"`
	Step     int64    `json:"step"`
	Evidence []string `json:"facts"` // a few plain lines that contradict

	// For the story of the run: the kind of event that shows the last fact, the client, and the rule that is broken.
	// Each can be missing.
	Shown  Kind   `json:"-"`
	Client int    `json:"-"`
	Rule   string `json:"rule,omitempty"`
}
