package scenario

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/spec"
)

// Slow clients get unusual fields too, as far as they can take them.
func TestUnusualFieldsOfSlowClients(t *testing.T) {
	for name, traits := range map[string]trace.Traits{
		"guest": {}, "driver": {Sockets: true}, "driver on wire 0.4": {Sockets: true, Wire: trace.Wire04},
	} {
		t.Run(name, func(t *testing.T) {
			a := &adapter.Adapter{Cost: 50, Traits: func(any) trace.Traits { return traits }}
			swarm, _ := Find("swarm")
			var longSecret, untidySecret, otherName, longLease bool
			seedtest.Find(t, 10_000, "completes the set of unusual fields", func(seed uint64) bool {
				var src choice.Seeded
				src.Reset(seed)
				p := swarm.Draw(&src, a, spec.Spec{})
				otherName = otherName || p.Server.ChallengeName != ""
				longLease = longLease || p.Workload.LeaseMax >= lineFeedMillis
				if p.Names != nil {
					secret := p.Names.Secret
					require.True(t, utf8.ValidString(secret))
					longSecret = longSecret || len(secret) > 256
					untidySecret = untidySecret || strings.ContainsAny(secret, " \n\x00")
				}
				return seed >= 400 && longSecret && (untidySecret || traits.Sockets) &&
					(otherName && longLease || traits.Wire != trace.Wire03)
			})

			require.Equal(t, !traits.Sockets, untidySecret)
			require.Equal(t, traits.Wire == trace.Wire03, otherName)
			require.Equal(t, traits.Wire == trace.Wire03, longLease)
		})
	}
}
