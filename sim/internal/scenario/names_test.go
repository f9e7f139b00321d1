package scenario

import (
	"path"
	"strings"
	"testing"
	"unicode"

	"github.com/stretchr/testify/require"

	"ticketing/client/wire"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
	"ticketing/sim/simtest/long"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/spec"
)

// Even a driver, whose keys are the most restricted, gets runs with two keys that each kind of tidying would merge.
func TestSimilarKeys(t *testing.T) {
	tidy := map[string]func(string) string{
		"case":        strings.ToLower,
		"slashes":     func(key string) string { return strings.Trim(key, "/") },
		"dots":        func(key string) string { return strings.Trim(key, ".") },
		"path":        path.Clean,
		"normal form": strings.NewReplacer("e\u0301", "\u00e9").Replace,
		"last byte":   func(key string) string { return key[:min(len(key), wire.MaxKey-1)] },
	}
	driver := &adapter.Adapter{Traits: func(any) trace.Traits { return trace.Traits{Sockets: true} }}
	swarm, _ := Find("swarm")

	merged := map[string]bool{}
	defer func() { t.Log("found:", merged) }()
	seedtest.Find(t, 50_000, "completes the set of similar keys", func(seed uint64) bool {
		var src choice.Seeded
		src.Reset(seed)
		keys := swarm.Draw(&src, driver, spec.Spec{}).Keys
		for i, key := range keys[:min(len(keys), 16)] {
			require.NoError(t, wire.CheckKey(key))
			require.False(t, strings.ContainsFunc(key, unicode.IsSpace), "%q", key)
			for _, other := range keys[:i] {
				require.NotEqual(t, key, other)
				for name, f := range tidy {
					if f(key) == f(other) {
						merged[name] = true
					}
				}
			}
		}
		return seed >= long.N[uint64](500, 2000) && len(merged) == len(tidy)
	})
}
