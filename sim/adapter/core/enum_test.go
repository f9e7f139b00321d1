package core

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
)

func TestTranslationsKeepTheName(t *testing.T) {
	for o := range demux.Closed + 1 {
		require.Equal(t, o.String(), OutcomeOf(o).String())
	}
	for c := range demux.CauseRefused + 1 {
		require.Equal(t, c.String(), causeOf(c).String())
	}
}
