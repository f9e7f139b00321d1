package spec

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestParseNumber(t *testing.T) {
	for text, want := range map[string]uint64{
		"0": 0, "10000": 10_000, "10,000": 10_000, "1e6": 1_000_000, "1.5E3": 1500, "18446744073709551615": 1<<64 - 1,
	} {
		n, err := ParseNumber(text)
		require.NoError(t, err, text)
		require.Equal(t, want, n)
	}
	for _, bad := range []string{
		"", "-1", "1,00", ",100", "1,0000", "1.5", "1e", "1.55e1", "1e20", "1e999999999", "0x10",
		"18446744073709551616",
	} {
		_, err := ParseNumber(bad)
		require.Error(t, err, bad)
	}

}
