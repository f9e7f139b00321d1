package choice

// Branch is a [Source] that replays the beginning of a recorded run and then continues at random. The run's
// configuration stays the same: a draw from the [Scenario] stream returns its recorded value, or 0 if it has none.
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
	return min(b.prefix.Choose(label, n), label.limit(n)-1)
}
