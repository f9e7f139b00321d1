package facts

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/trace"
)

// A guest reads its clock at startup and never lets it go back, so its timers stand still until the clock catches up.
func TestJumpBeforeTheFirstStep(t *testing.T) {
	c := Client{Config: &Config{}}
	c.Reset()
	c.Begin(&trace.Event{Kind: trace.ClockJumped, Local: trace.Second, Jump: -2 * trace.Second})
	require.Equal(t, 3*trace.Second, c.Highest)
}

func TestNinthFlagPanics(t *testing.T) {
	var e Encoder
	e.Bool(make([]bool, 8)...)
	require.Panics(t, func() { e.Bool(make([]bool, 9)...) })
}
