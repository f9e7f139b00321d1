package choice

// Branch answers from picks, and at random after the last one: a run that begins like a recorded one and goes on in
// another way.
type Branch struct {
	known Replay
	rest  Seeded
}

// Reset starts the answers of picks, which it does not copy, and then of a seed.
func (b *Branch) Reset(picks []Draw, seed uint64) {
	b.known.Reset(picks)
	b.rest.Reset(seed)
}

func (b *Branch) Choose(label Label, n int) int {
	if label.Stream != Scenario && b.known.next == len(b.known.picks) {
		return b.rest.Choose(label, n)
	}
	return b.known.Choose(label, n)
}
