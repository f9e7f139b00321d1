package coverage

import "cmp"

// A Floor says within how many seeds of which scenario a probe must be hit.
type Floor struct {
	Scenario string // empty for the default mix of scenarios
	Seeds    uint64
}

// FloorOf returns the floor of the probe with the given name.
func FloorOf(name string) Floor { return cmp.Or(rare[name], common) }

// common is the floor of every probe that is not in rare. Each was hit in at least 50 of 20,000 runs.
var common = Floor{Seeds: 10_000}

// rare has the floors of the probes that the default mix seldom hits. Within its floor, each is hit in at least 50 runs
// on average (measured over at least 40,000 seeds), so a sweep does not miss it by chance.
var rare = map[string]Floor{
	"byzantine.repeated-grant":   {"byzantine", 10_000},
	"byzantine.shared-grant":     {"byzantine", 50_000},
	"byzantine.release-reply":    {"byzantine", 10_000},
	"byzantine.long-error":       {"byzantine", 10_000},
	"byzantine.near-miss":        {"byzantine", 10_000},
	"cancel/between-tries":       {"cancel-storm", 10_000},
	"client.no-connection":       {"capacity", 10_000},
	"fatal/oversized":            {"byzantine", 10_000},
	"held-grant/below-mark":      {"byzantine", 50_000},
	"held-grant/foreign":         {"byzantine", 50_000},
	"held-grant/releasing":       {"byzantine", 10_000},
	"lane-end/carried":           {"byzantine", 10_000},
	"lane/full":                  {"byzantine", 10_000},
	"lane/released":              {"byzantine", 10_000},
	"lane/twice":                 {"byzantine", 10_000},
	"large/full":                 {"capacity", 50_000},
	"large/read":                 {"capacity", 100_000},
	"large/requeue":              {"capacity", 100_000},
	"large/settle":               {"capacity", 50_000},
	"large/write":                {"capacity", 50_000},
	"match/other-connection":     {"byzantine", 100_000},
	"match/other-owner":          {"byzantine", 10_000},
	"overlap.cut-off":            {"", 20_000},
	"overlap.shared-token":       {"byzantine", 50_000},
	"moved/off-list":             {"byzantine", 10_000},
	"moved/self":                 {"byzantine", 50_000},
	"net.silent-crash":           {"byzantine", 10_000},
	"net.crash-loss":             {"byzantine", 50_000},
	"notice/off-list":            {"byzantine", 10_000},
	"order/write-full":           {"capacity", 10_000},
	"own-capacity/releases":      {"capacity", 10_000},
	"assumption.violate":         {"token-from-backup", 10_000},
	"shut-down/grace":            {"byzantine", 10_000},
	"shut-down/lane-write":       {"byzantine", 50_000},
	"shut-down/late-request":     {"cancel-storm", 10_000},
	"shut-down/unread":           {"byzantine", 10_000},
	"stage/client-crash/granted": {"byzantine", 10_000},
	"stage/client-crash/queued":  {"byzantine", 10_000},
	"stage/net.left-over/queued": {"byzantine", 50_000},
	"wrong-key/granted":          {"byzantine", 10_000},
}
