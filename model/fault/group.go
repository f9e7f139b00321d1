package fault

// A Group is a kind of fault. Users can name it in "--faults", and the summary of a sweep counts it.
type Group uint8

// The groups, in the order of the summary.
const (
	NoGroup Group = iota
	Reordering
	Drops
	LeaderChanges
	LeaseExpiries
	BrokenNodes
	Partitions
	LostConnections
	FailedWrites
	Stalls
	Crashes
	Pauses
	ClockJumps
	Byzantine
	Cancellations
	numGroups
)

var groupNames = [numGroups]string{
	NoGroup:         "other-fault",
	Reordering:      "reordered-reply",
	Drops:           "drop",
	LeaderChanges:   "leader-change",
	LeaseExpiries:   "lease-expiry",
	BrokenNodes:     "broken-node",
	Partitions:      "partition",
	LostConnections: "lost-connection",
	FailedWrites:    "failed-write",
	Stalls:          "stall",
	Crashes:         "crash",
	Pauses:          "pause",
	ClockJumps:      "clock-jump",
	Byzantine:       "byzantine-fault",
	Cancellations:   "cancellation",
}

// Groups yields every group, which leaves out NoGroup.
func Groups(yield func(Group) bool) {
	for g := NoGroup + 1; g < numGroups && yield(g); g++ {
	}
}

// String returns the name of g, such as "drop".
func (g Group) String() string { return groupNames[g] }

// Ways returns the faults that can get the rate that a user gives to g. Each run picks one of them.
func (g Group) Ways() (ways []Fault) {
	for f := range All {
		if row := f.Row(); row.Group == g && !row.Secondary && row.Family == None {
			ways = append(ways, f)
		}
	}
	return ways
}
