package scenario

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/trace"
	"ticketing/sim/adapter/core"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/simtest/long"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/spec"
)

func TestEveryScopeHasAGoal(t *testing.T) {
	for _, scope := range Scopes {
		require.NotEmpty(t, scope.Goal, scope.Name)
		require.LessOrEqual(t, len(scope.Goal), MilestonesMax, scope.Name)
	}
}

// Random paths show that a goal can be reached, much sooner than a complete search of a large scope does. A small
// scope is searched systematically, because its goal may lie on only one random path in a million.
func TestScopesReachTheirGoals(t *testing.T) {
	long.Only(t)
	var missing Goal
	c := cluster.New(core.Default)
	c.SetTrace(func(e *trace.Event) {
		if len(missing) > 0 && missing[0].Is(e) {
			missing = missing[1:]
		}
	})

	for _, scope := range Scopes {
		if !scope.Large {
			require.True(t, reaches(&scope, scope.Goal), "no path of %s has: %v", scope.Name, scope.Goal)
			continue
		}

		p := scope.Draw(&choice.Replay{}, core.Default, spec.Spec{})
		what := fmt.Sprintf("reaches the goal of %s: %v", scope.Name, scope.Goal)
		seedtest.Find(t, 10_000_000, what, func(seed uint64) bool {
			var src choice.Seeded
			src.Reset(seed)
			missing = scope.Goal
			for c.Reset(&p, &src); c.Step(); {
			}
			return len(missing) == 0
		})
	}
}
