package state

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNinthFlagPanics(t *testing.T) {
	var e Encoder
	e.Bool(make([]bool, 8)...)
	require.Panics(t, func() { e.Bool(make([]bool, 9)...) })
}
