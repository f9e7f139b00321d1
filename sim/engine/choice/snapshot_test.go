package choice

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSnapshot(t *testing.T) {
	labels := []Label{{Stream: Scenario, Name: "scenario.keys"}, {Stream: Network, Name: "net.split"}}
	draws := []Draw{{Name: "net.split", N: 100, Value: 7}}
	seeded, replay, branch := new(Seeded), new(Replay), new(Branch)
	seeded.Reset(1)
	replay.Reset(draws)
	branch.Reset(draws, 2)

	for _, original := range []Source{&Recorder{Source: seeded}, replay, branch} {
		restored := TakeSnapshot(original).Source()
		for range 10 {
			for _, label := range labels {
				require.Equal(t, original.Choose(label, 100), restored.Choose(label, 100))
			}
		}
	}
	require.Nil(t, TakeSnapshot(new(Odometer)))
}
