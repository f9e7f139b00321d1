package choice

// Branch is a [Source] that replays a recorded prefix and then draws at random. Draws from the [Scenario] stream are
// never random: they return 0 if they are missing from the prefix.
type Branch struct {
	prefix Replay
	rest   Seeded
}

// Reset starts a run that replays draws and then continues from seed. It retains draws without copying them.
func (b *Branch) Reset(draws []Draw, seed uint64) {
	b.prefix.Reset(draws)
	b.rest.Reset(seed)
}

// Choose implements [Source].
func (b *Branch) Choose(label Label, n int) int {
	if label.Stream != Scenario && b.prefix.next == len(b.prefix.draws) {
		return b.rest.Choose(label, n)
	}
	return b.prefix.Choose(label, n)
}
