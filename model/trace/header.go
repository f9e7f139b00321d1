package trace

// A Header describes the run that produced a trace. It is available before the first event.
type Header struct {
	Nodes, Clients int
	Callers        int      // callers per client, including any used only in the recovery phase
	Keys           []string // lock names; Event.Key is an index into this slice
	DriftPPM       int64    // maximum drift of a node's clock, in parts per million
	Traits         Traits

	Parameters []Parameter // all parameters drawn from the seed

	// Conditions lists how the cluster departs from an ideal one, apart from its faults, in phrases such as "client
	// clocks drift by up to 10%".
	Conditions []string

	// Options lists our client's options that differ from the simulator's baseline, such as "MaxHeld=1". If it begins
	// with "default options", it lists those that differ from the client's defaults instead.
	Options []string
}

// A Parameter is a randomly drawn configuration value, formatted for display.
type Parameter struct {
	Group string `json:"group"` // the simulation component it configures, such as "workload"
	Name  string `json:"name"`  // the name of a configuration field or a network fault
	Value string `json:"value"` // for example "3", "1ms..20ms" or "12.50%"
}
