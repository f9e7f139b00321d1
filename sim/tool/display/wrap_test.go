package display

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWrap(t *testing.T) {
	long := strings.Repeat("é", Columns-4)
	for line, want := range map[string]string{
		"":                              "\n",
		"  two  columns":                "  two  columns\n",
		long + " fit":                   long + " fit\n",
		long + " fits not":              long + "\n  fits not\n",
		long + " 1" + NoBreak + "lease": long + "\n  1 lease\n",
		long[8:] + " caller 1":          long[8:] + "\n  caller 1\n",
		"  " + long + long + " end":     "  " + long + long + "\n  end\n",
	} {
		require.Equal(t, want, Wrap(line, 2))
	}
}
