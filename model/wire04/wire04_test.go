package wire04

import (
	"cmp"
	"encoding/hex"
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/wire"
)

type hexBytes []byte

func (h *hexBytes) UnmarshalText(text []byte) (err error) {
	*h, err = hex.AppendDecode(nil, text)
	return err
}

// A vector is a frame that the vendor's client sent, accepted or rejected, or one whose treatment is assumed.
type vector struct {
	Name, From, Kind, Op, Key, Secret string
	Error                             Error
	Hex                               hexBytes
	Nonce                             hexBytes    `json:"nonce_hex"`
	Fingerprint                       Fingerprint `json:"fingerprint_hex"`
	ID, Token                         uint64      `json:",string"`
	Wait, Lease                       uint16
	Slot                              uint8
	Code                              int
	OK                                bool
	Context                           struct {
		Nodes, Dialled int
		PendingOp      string `json:"pending_op"`
		PendingID      uint64 `json:"pending_id,string"`
	}
}

func vectors(tb testing.TB) (all []vector) {
	data, err := os.ReadFile("testdata/wire-0.4.json")
	require.NoError(tb, err)
	require.NoError(tb, json.Unmarshal(data, &all))
	require.NotEmpty(tb, all)
	return all
}

var parsers = map[string]wire.Parser{
	"server hello":       ParseChallenge,
	"client digest":      ParseDigest,
	"server auth-result": ParseVerdict,
	"client frame":       ParseRequest,
	"server frame":       ParseReply,
}

var ops = map[string]wire.Op{
	"client A": wire.OpAcquire, "client R": wire.OpRelease, "client S": wire.OpKeySet, "client G": wire.OpKeySet,
	"server A": wire.OpGranted, "server T": wire.OpTimedOut, "server B": wire.OpBusy,
	"server R": wire.OpReleased, "server N": wire.OpNotFound, "server I": wire.OpIndeterminate,
	"server M": wire.OpMoved, "server E": wire.OpError, "server L": wire.OpNotice,
}

// receive parses v and checks it against its context, as its receiver would.
func (v *vector) receive(m *wire.Message) (int, error) {
	n, err := parsers[v.From+" "+v.Kind](v.Hex, m)
	switch c := v.Context; {
	case err != nil || c.Nodes == 0:
		return n, err
	case m.Op == wire.OpChallenge && m.Slot != Slot(c.Dialled, c.Nodes):
		return 0, Error("wrong_node")
	case cmp.Or(m.ID, c.PendingID) != c.PendingID:
		return 0, Error("unmatched")
	default:
		return n, CheckReply(m, ops["client "+c.PendingOp], c.Nodes)
	}
}

// message returns what a valid vector means.
func (v *vector) message() wire.Message {
	m := wire.Message{Op: ops[v.From+" "+v.Op], ID: v.ID, Token: v.Token, Wait: v.Wait, Lease: v.Lease, Slot: v.Slot}
	switch {
	case v.Kind == "hello":
		m.Op, m.Text = wire.OpChallenge, v.Nonce
	case v.Kind == "digest":
		digest := Digest(v.Secret, v.Fingerprint, v.Slot, v.Nonce)
		m = wire.Message{Op: wire.OpDigest, Text: digest[:]}
	case v.OK:
		m.Op = wire.OpAccepted
	case v.Kind == "auth-result":
		m.Op = wire.OpRefused
	case m.Op == wire.OpKeySet:
		m = wire.Message{Op: m.Op, ID: m.ID}
	case v.Key != "":
		m.Key = []byte(v.Key)
	case v.Code != 0: // the vector is named after its code
		m.Text = []byte(strings.ReplaceAll(strings.TrimPrefix(v.Name, "error-"), "-", "_"))
	}
	return m
}

func TestVectors(t *testing.T) {
	for _, v := range vectors(t) {
		t.Run(v.Name, func(t *testing.T) {
			if v.From == "server" && (v.Op == "S" || v.Op == "G") {
				v.Error = ErrOp // key sets are never granted
			}
			var m wire.Message
			n, err := v.receive(&m)
			if v.Error != "" {
				require.Equal(t, v.Error, err)
				return
			}
			require.NoError(t, err)
			require.Len(t, v.Hex, n)
			require.Equal(t, v.message(), m)
		})
	}
}

// FuzzParse checks that a parser accepts only what Append produces, and waits for exactly the bytes that it needs. Its
// corpus extends those checks to all vectors.
func FuzzParse(f *testing.F) {
	for _, v := range vectors(f) {
		f.Add([]byte(v.Hex))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, parse := range parsers {
			var m wire.Message
			n, err := parse(slices.Clip(data), &m)
			if n == 0 {
				require.Zero(t, m)
				require.True(t, err != nil || len(data) < maxFrame)
				id, _, ok := Rejection(data, err)
				require.Equal(t, ok, id != 0)
				continue
			}

			require.NoError(t, err)
			require.NotContains(t, m.String(), "\n")
			if m.Op != wire.OpKeySet {
				require.Equal(t, data[:n], Append(nil, &m))
			}
			for size := range n {
				if n, err := parse(data[:size:size], &m); n != 0 || err != nil {
					t.Fatalf("the first %d bytes: got %d, %v", size, n, err)
				}
			}
		}
	})
}
