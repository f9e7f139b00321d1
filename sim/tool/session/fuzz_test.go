package session_test

import (
	"testing"

	"ticketing/sim"
	"ticketing/sim/engine/choice"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/report/timeline"
	"ticketing/sim/tool/session"
)

// A byteSource draws from the input of the fuzzer, and draws 0 once that is used up. Fewer or smaller bytes thus
// give a simpler run.
type byteSource []byte

// Choose consumes as many bytes as it takes to encode n-1.
func (a *byteSource) Choose(_ choice.Label, n int) int {
	v := 0
	for left := n - 1; left > 0 && len(*a) > 0; left >>= 8 {
		v = v<<8 | int((*a)[0])
		*a = (*a)[1:]
	}
	return v % n
}

// FuzzSimulation lets code coverage guide the draws. A failure prints a replay file: save it and inspect it with
// "ticketsim run FILE --shrink".
func FuzzSimulation(f *testing.F) {
	s := session.New(nil)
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
		source := byteSource(data[:min(len(data), 1<<14)])
		c := sim.Config{Scenario: "swarm", Source: &source, StepsMax: 20_000}
		file, res, err := replay.Record(s, 0, c)
		if err != nil || res.Verdict != sim.Pass && res.Verdict != sim.Unknown {
			t.Fatalf("%v%s\n%s", err, timeline.Describe(&res), file.Text())
		}
	})
}
