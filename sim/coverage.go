package sim

// commonSeeds is the number of seeds of the default scenario after which every counter that is not in rare has
// counted. In 20,000 seeds each did so in 50 worlds or more.
const commonSeeds = 10_000

// floor says after how many seeds of a scenario a counter has counted.
type floor struct {
	scenario string
	seeds    uint64
}

// rare are the counters of what the default scenario seldom shows. In so many seeds each counts in 50 worlds or more on
// average, as measured over 40,000 seeds or more. So a sweep that has none does not miss it by chance.
var rare = map[string]floor{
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
	"meeting.cut-off":            {Mix, 20_000},
	"meeting.shared-token":       {"byzantine", 50_000},
	"moved/off-list":             {"byzantine", 10_000},
	"moved/self":                 {"byzantine", 50_000},
	"net.crash-hush":             {"byzantine", 10_000},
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

// Covered returns after how many seeds of a scenario a counter must have counted: if it is still 0, the worlds no
// longer test what they are there to test. It returns 0 if another scenario covers this counter.
func Covered(scenario, counter string) (seeds uint64) {
	f, ok := rare[counter]
	if !ok {
		f = floor{Mix, commonSeeds}
	}
	if f.scenario != scenario {
		return 0
	}
	return f.seeds
}
