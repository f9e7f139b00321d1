package sim

// Mix is the default scenario: the seed of a world also chooses which of the others it has. So one sweep shows what all
// of them can show.
const Mix = "mix"

// shares says how many of 64 worlds of the mix have each scenario.
var shares = [...]struct {
	scenario string
	worlds   uint64
}{
	{"swarm", 24}, {"calm", 1}, {"leader-storm", 4}, {"lease-edge", 4}, {"capacity", 6}, {"cancel-storm", 4},
	{"clocks", 3}, {"half-open", 4}, {"byzantine", 4},
	// Their services violate an assumption. Few seeds are enough to see that this is noticed.
	{"token-from-backup", 1}, {"lease-ends-early", 1}, {"lease-never-ends", 1}, {"grant-by-old-leader", 1},
	{"grants-lost", 1}, {"grant-after-denial", 1}, {"denial-too-early", 1}, {"held-grant-not-found", 1},
	{"denial-by-old-leader", 1}, {"unfinished-line", 1},
}

// Mixed returns the scenario of a seed of the mix. Seeds that follow each other spread over all of them.
func Mixed(seed uint64) string {
	n := seed * 0x9e3779b97f4a7c15 >> 58 // the golden ratio, as a fraction of 64
	for _, s := range shares {
		if n < s.worlds {
			return s.scenario
		}
		n -= s.worlds
	}
	panic("checker: the shares of the mix do not add up to 64")
}
