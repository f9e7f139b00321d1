package sweep_test

import (
	"testing"

	"ticketing/sim"
	"ticketing/sim/choice"
	"ticketing/sim/replay"
	"ticketing/sim/report"
	"ticketing/sim/sweep"
)

// answers answers from bytes, and 0 after the last one. Fewer or smaller bytes make a calmer run.
type answers []byte

// Choose uses one byte, or as many as n answers need.
func (a *answers) Choose(_ choice.Label, n int) int {
	v := 0
	for left := n - 1; left > 0 && len(*a) > 0; left >>= 8 {
		v = v<<8 | int((*a)[0])
		*a = (*a)[1:]
	}
	return v % n
}

// FuzzWorld lets the coverage of the client choose the worlds. A failure prints a case: write it to a file, and look
// at it with ticketsim run FILE --shrink.
func FuzzWorld(f *testing.F) {
	s := sweep.NewSession(sim.NewRunner)
	var random choice.Generator
	for seed := range uint64(8) {
		random.Reset(seed)
		data := make([]byte, 400*seed)
		for i := range data {
			data[i] = byte(random.Uint64())
		}
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		source := answers(data[:min(len(data), 1<<14)])
		c, res, err := replay.Record(s, 0, sim.Config{Scenario: "swarm", Source: &source, StepsMax: 20_000})
		if err != nil || res.Verdict != sim.Pass && res.Verdict != sim.Unknown {
			t.Fatalf("%v%s\n%s", err, report.Describe(&res), c.Text())
		}
	})
}
