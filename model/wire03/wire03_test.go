package wire03

import (
	"encoding/hex"
	"encoding/json"
	"math"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/wire"
)

// The tests of package wire check it against the vendor's bytes. These tests check that both codecs agree.

func TestConstants(t *testing.T) {
	require.Equal(t,
		[]any{wire.MaxFrame, wire.MaxKey, wire.MaxAddr, wire.MaxSeconds, wire.DigestSize, wire.ChallengeName,
			wire.CodeNoLeader, wire.CodeNotActive, wire.CodeAuthFailed, wire.LeaderCheckKey, wire.LeaderCheckToken},
		[]any{MaxFrame, MaxKey, MaxAddr, MaxSeconds, DigestSize, ChallengeName,
			CodeNoLeader, CodeNotActive, CodeAuthFailed, LeaderCheckKey, LeaderCheckToken})
}

// requireSameParse requires the parsers of both codecs to agree on data.
func requireSameParse(t *testing.T, data []byte) {
	for _, pair := range [][2]wire.Parser{
		{wire.ParseChallenge, ParseChallenge}, {wire.ParseDigest, ParseDigest},
		{wire.ParseRequest, ParseRequest}, {wire.ParseReply, ParseReply},
	} {
		want := wire.Message{Token: 1, Text: []byte("stale")}
		got := want
		wantSize, wantErr := pair[0](data, &want)
		size, err := pair[1](data, &got)
		if err == wantErr && size == wantSize && reflect.DeepEqual(&want, &got) {
			continue // The assertions would take most of the fuzzer's time.
		}
		require.Equal(t, wantErr, err, "%q", data)
		require.Equal(t, wantSize, size, "%q", data)
		require.Equal(t, want, got, "%q", data)
	}
}

func FuzzParse(f *testing.F) {
	text, err := os.ReadFile("../../client/wire/testdata/wire-0.3.json")
	require.NoError(f, err)
	var vectors []struct{ Hex string }
	require.NoError(f, json.Unmarshal(text, &vectors))
	require.NotEmpty(f, vectors)
	for _, v := range vectors {
		frame, err := hex.DecodeString(v.Hex)
		require.NoError(f, err)
		f.Add(frame)
	}

	f.Fuzz(func(t *testing.T, data []byte) {
		for size := range min(len(data), MaxFrame+1) {
			requireSameParse(t, data[:size])
		}
		requireSameParse(t, data)
	})
}

// Random bytes are rarely a frame of a size near a limit, so this test starts from the fields.
func FuzzAppend(f *testing.F) {
	for op := range uint8(wire.OpKeySet + 1) {
		f.Add(op, uint16(0x0102), uint16(0x0A0A), uint64(0x0102030405060708), LeaderCheckToken, LeaderCheckKey, "a b")
		f.Add(op, uint16(0), uint16(0), uint64(0), uint64(0), "é", "")
		for over := range 2 {
			key, text := strings.Repeat("k", MaxKey+over), strings.Repeat("t", MaxAddr+over)
			f.Add(op, uint16(MaxSeconds), uint16(1), uint64(math.MaxUint64), uint64(1<<63), key, text)
		}
	}

	f.Fuzz(func(t *testing.T, op uint8, wait, lease uint16, owner, token uint64, key, text string) {
		m := wire.Message{
			Op: wire.Op(op) % (wire.OpKeySet + 1), Wait: wait, Lease: lease, Owner: owner, Token: token,
			Key: []byte(key), Text: []byte(text),
		}
		require.Equal(t, wire.Append([]byte("before"), &m), Append([]byte("before"), &m))
		require.Equal(t, m.IsLeaderCheck(), IsLeaderCheck(&m))
		requireSameParse(t, Append(nil, &m))
	})
}

func FuzzDigest(f *testing.F) {
	for _, size := range []int{0, 1, 55, 56, 64, 65, 129, 1000} {
		f.Add(strings.Repeat("a secret\xff", size)[:size], []byte("nonce"))
	}
	f.Fuzz(func(t *testing.T, secret string, nonce []byte) {
		require.Equal(t, wire.Digest(secret, nonce), Digest(secret, nonce))
	})
}
