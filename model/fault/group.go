package fault

// A Group is a category of related faults. Users can pass a group's name to --faults, and the sweep summary reports a
// count for each group.
type Group uint8

// The groups, in the order the sweep summary lists them.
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

// Groups yields every group except NoGroup.
func Groups(yield func(Group) bool) {
	for g := NoGroup + 1; g < numGroups && yield(g); g++ {
	}
}

// String returns the name of g, such as "drop".
func (g Group) String() string { return groupNames[g] }

// PrimaryFaults returns the faults in g, excluding those that set [Row.Secondary] or [Row.Family]. When the user sets a
// rate for the group, each run applies that rate to one of the primary faults.
func (g Group) PrimaryFaults() (faults []Fault) {
	for f := range All {
		if row := f.Row(); row.Group == g && !row.Secondary && row.Family == None {
			faults = append(faults, f)
		}
	}
	return faults
}
