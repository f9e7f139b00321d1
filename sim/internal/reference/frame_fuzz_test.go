package reference

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/wire"
)

// FuzzFrame checks that the reference model's parser and package wire agree on every input.
func FuzzFrame(f *testing.F) {
	for _, line := range []string{
		"H 1 c~\n", "A k o 0 2147483647\n", "R k! 18446744073709551615\n", "A k o 1 2147483647\nA", "T k o\n",
		"B k o\n", "N k 10\n", "M n:1\n", "L n:1\n", "E c\n", "E c t  t \n", "E x " + strings.Repeat("y", 1024),
		"T k", "N k 01\n", "L a:1 b\n", "E no_leader \n", "E x \x01\n", "\r\n", " T k o\n", "Z k\n",
	} {
		f.Add([]byte(line))
	}

	f.Fuzz(func(t *testing.T, line []byte) {
		var got Frame
		var r wire.Reply
		n, err := wire.ParseReply(line, &r)
		require.Equal(t, err == nil, got.ReadReply(line))
		if err == nil {
			require.Equal(t, Frame{
				Op: Op(r.Op), Key: r.Key, Owner: r.Owner, Word: slices.Concat(r.Addr, r.Code),
				Token: r.Token, Lease: r.Lease, Length: n,
			}, got)
		}

		var q wire.Request
		n, err = wire.ParseRequest(line, &q)
		require.Equal(t, err == nil, got.ReadRequest(line))
		if err == nil {
			require.Equal(t, Frame{
				Op: Op(q.Op), Key: q.Key, Owner: q.Owner, Word: q.Credential,
				Token: q.Token, Wait: q.Wait, Lease: q.Lease, Length: n,
			}, got)
		}
	})
}
