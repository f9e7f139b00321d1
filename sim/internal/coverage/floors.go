package coverage

import "cmp"

// A Floor says within how many seeds of which scenario a probe must be hit.
type Floor struct {
	Scenario string // empty for the default mix of scenarios
	Seeds    uint64
}

// FloorOf returns the floor of the probe with the given name.
func FloorOf(name string) Floor { return cmp.Or(rare[name], common) }

// common is the floor of every probe that is not in rare. Each was hit in at least 120 of 40,000 runs.
var common = Floor{Seeds: 10_000}

// rare has the floors of the probes that the default mix seldom hits. Within its floor, each is hit in at least 30 runs
// on average (measured over 40,000 seeds), so a sweep does not miss it by chance.
var rare = map[string]Floor{
	"deadline/kept-missing":      {"half-open", 10_000},
	"held-grant/below-mark":      {"byzantine", 10_000},
	"lane-end/carried":           {"half-open", 10_000},
	"large/full":                 {"capacity", 50_000},
	"large/read":                 {"capacity", 50_000},
	"large/requeue":              {"capacity", 50_000},
	"large/settle":               {"capacity", 10_000},
	"large/write":                {"capacity", 20_000},
	"moved/self":                 {"byzantine", 20_000},
	"one-hint/no-answer":         {"half-open", 20_000},
	"overlap.shared-token":       {"byzantine", 10_000},
	"shut-down/grace":            {"half-open", 50_000},
	"shut-down/lane-write":       {"half-open", 50_000},
	"shut-down/unread":           {"half-open", 50_000},
	"stage/client-crash/writing": {"byzantine", 10_000},
}
