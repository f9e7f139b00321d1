package trace

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/client/wire"
)

var (
	short, pad = NewPrefixes("", ""), strings.Repeat("~", demux.MaxPrefix-3)
	owners     = []Owners{{short, 0}, {short, demux.MaxFirst}, {NewPrefixes(pad, ""), 0}, {NewPrefixes("", pad), 1}}
)

func TestOwnersOnTheWire(t *testing.T) {
	for _, p := range owners {
		var lives [MaxClients]uint8
		for c := range lives {
			for life := range uint8(MaxIncarnations) {
				lives[c] = life
				for _, n := range []uint64{1, 9, 10, 123456789} {
					o := OwnerOf(int16(c), life, n)
					text := p.Append(nil, o)
					require.NoError(t, wire.CheckName(string(text)))
					require.Equal(t, o, p.Parse(text, lives[:]))
					require.Equal(t, p.First == 0 && p.at == 1, string(text) == o.String())
				}
			}
		}
	}
}

// TestOtherOwners: an owner that no client can have made has no client.
func TestOtherOwners(t *testing.T) {
	lives, p := []uint8{0, 1}, owners[0]
	require.Equal(t, OwnerOf(1, 1, 7), p.Parse([]byte("c1b-7"), lives))
	for _, text := range []string{"", "c", "c1b", "c1b-", "c1b.7", "c1b-07", "c1b-+7", "c1b-7x", "c1c-7", "c0b-7",
		"c2a-7", "C1b-7", "xc1b-7", "c1b-99999999999"} {
		require.Equal(t, int16(None), p.Parse([]byte(text), lives).Client, "%q", text)
	}
}

func TestNoPrefixStartsAnother(t *testing.T) {
	for _, p := range owners {
		var all []string
		for c := range p.of {
			all = append(all, p.of[c][:]...)
		}
		for i, a := range all {
			for k, b := range all {
				require.False(t, i != k && strings.HasPrefix(a, b), "%s %s", a, b)
			}
		}
	}
}
