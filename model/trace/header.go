package trace

// A Header describes the run that a trace comes from. It is known before the first event.
type Header struct {
	Nodes, Clients int
	Callers        int      // per client, including those that make only the calls of the recovery phase
	Keys           []string // events name them by index
	DriftPPM       int64    // maximum drift of a node's clock, in parts per million
	Traits         Traits

	Parameters []Parameter // all that the seed has drawn
}

// A Parameter is one drawn value, formatted for people.
type Parameter struct {
	Group string `json:"group"` // the part of the simulation that it configures, such as "workload"
	Name  string `json:"name"`  // the name of its field, or of a network fault
	Value string `json:"value"` // for example "3", "1ms..20ms" or "12.50%"
}
