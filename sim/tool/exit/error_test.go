package exit_test

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim/tool/exit"
)

func TestMostSevereStatusWins(t *testing.T) {
	order := []exit.Status{1, 4, 2, 130, 143, 3}
	for i, a := range order {
		for _, b := range order[i:] {
			first, second := exit.With(a, "reason %d", a), exit.With(b, "reason %d again", b)
			got, line := exit.Of(errors.Join(second, first))
			require.Equal(t, a, got)
			require.Regexp(t, "^"+first.Error()+".*; reason ", line)
		}
	}
	got, line := exit.Of(nil)
	require.Equal(t, exit.Passed, got)
	require.Empty(t, line)
	got, line = exit.Of(errors.New("two\nlines"))
	require.Equal(t, exit.Usage, got)
	require.Equal(t, "two; lines", line)
}
