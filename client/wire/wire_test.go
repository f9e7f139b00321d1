package wire

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// vector is a test vector. Most were captured from the vendor's clients or tried on them; see its field "evidence".
type vector struct {
	Name, From, Kind, Hex, Error string
	Op, Key, Addr, Reason        string
	Secret, Nonce, Digest        string
	ChallengeName                string `json:"challenge_name"`
	Wait, Lease                  uint16
	Owner, Token                 uint64 `json:",string"`
}

func vectors(t testing.TB) (all []vector) {
	data, err := os.ReadFile("testdata/wire-0.3.json")
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(data, &all))
	require.NotEmpty(t, all)
	return all
}

func (v *vector) frame(t testing.TB) []byte {
	frame, err := hex.DecodeString(v.Hex)
	require.NoError(t, err)
	return frame
}

// want returns the parser for the vector and, if the vector is valid, its message.
func (v *vector) want() (Parser, Message) {
	m := Message{Wait: v.Wait, Lease: v.Lease, Owner: v.Owner, Token: v.Token}
	m.Key = append(m.Key, v.Key...)
	m.Text = append(m.Text, v.Addr+v.Reason...)
	switch {
	case v.Kind == "challenge":
		return ParseChallenge, Message{Op: OpChallenge, Key: []byte(v.ChallengeName), Text: []byte(v.Nonce)}
	case v.Kind == "digest":
		return ParseDigest, Message{Op: OpDigest, Text: []byte(v.Digest)}
	case v.From == "client":
		m.Op = map[string]Op{"A": OpAcquire, "R": OpRelease}[v.Op]
		return ParseRequest, m
	}
	m.Op = map[string]Op{"": OpKeepAlive, "A": OpGranted, "T": OpTimedOut, "B": OpBusy, "R": OpReleased,
		"N": OpNotFound, "M": OpMoved, "L": OpNotice, "E": OpError}[v.Op]
	return ParseReply, m
}

// Every vector decodes as it says wherever the stream is split, and the valid ones encode to the same bytes.
func TestVectors(t *testing.T) {
	for _, v := range vectors(t) {
		t.Run(v.Name, func(t *testing.T) {
			frame := v.frame(t)
			parse, want := v.want()
			stream := slices.Concat(frame, frame)
			for split := range len(stream) + 1 {
				got := Message{Token: 1, Text: []byte("stale")}
				n, err := parse(stream[:split:split], &got)
				switch complete := split >= len(frame); {
				case complete && v.Error == "":
					require.NoError(t, err)
					require.Equal(t, len(frame), n)
					require.Equal(t, want, got)
					require.Equal(t, frame, Append(nil, &want))
					continue
				case complete || err != nil:
					require.EqualError(t, err, "wire: invalid frame: "+v.Error)
				default:
					require.Less(t, split, MaxFrame)
				}
				require.Zero(t, n)
				require.Zero(t, got)
			}

			if digest := Digest(v.Secret, []byte(v.Nonce)); v.Kind == "digest" {
				require.Equal(t, v.Digest, string(digest[:]))
			}
		})
	}
}

// Of the 256 possible first bytes, each direction accepts only its own ops.
func TestOpBytes(t *testing.T) {
	for ops, parse := range map[string]Parser{"\nAR": ParseRequest, "\nATBRNMLE": ParseReply} {
		for b := range 256 {
			_, err := parse([]byte{byte(b)}, new(Message))
			require.Equal(t, strings.IndexByte(ops, byte(b)) < 0, err == ErrOp, "byte %#x", b)
		}
	}
}

// The Check functions accept exactly the tails that survive a round trip.
func TestTails(t *testing.T) {
	long := func(n int) string { return strings.Repeat("x", n) }
	for tail, valid := range map[string]struct{ key, addr bool }{
		"": {}, "a\nb": {}, "a\xff": {}, long(MaxAddr + 1): {},
		"a b": {addr: true}, "a\r": {addr: true}, long(MaxKey + 1): {addr: true}, long(MaxAddr): {addr: true},
		strings.Repeat("é", 65): {addr: true},
		"a":                     {true, true}, "\x00\t\x7f": {true, true}, long(MaxKey): {true, true},
	} {
		require.Equal(t, valid.key, CheckKey(tail) == nil, "%q", tail)
		require.Equal(t, valid.addr, CheckAddr(tail) == nil, "%q", tail)
		for op := OpGranted; op <= OpError; op++ {
			frame := Append(nil, &Message{Op: op, Token: 1, Key: []byte(tail), Text: []byte(tail)})
			n, _ := ParseReply(frame, new(Message))
			require.Equal(t, valid.key || valid.addr && op >= OpMoved, n == len(frame), "%v %q", op, tail)
		}
	}
}

func TestText(t *testing.T) {
	for text, want := range map[string]string{
		"challenge nonce":             "challenge",
		"digest secret":               "digest",
		"error secret":                "error <redacted>",
		"error auth_failed":           "",
		"leader check":                "",
		"not-found leader check":      "",
		`moved \x1b[1m`:               "",
		"granted 鍵, token 1, owner 2": "",
	} {
		m, err := ParseText(text)
		require.NoError(t, err)
		if want == "" {
			want = text
		}
		require.Equal(t, want, m.String())
	}
	for _, text := range []string{"", "grant k", `moved \`, "busy k, own 1", "acquire k, wait 65536 s"} {
		_, err := ParseText(text)
		require.Error(t, err, text)
	}
}

func TestNothingIsAllocated(t *testing.T) {
	buf := make([]byte, 0, MaxFrame)
	key := strings.Repeat("k", MaxKey)
	var m Message
	require.Zero(t, testing.AllocsPerRun(10, func() {
		frame := Append(buf, &Message{Op: OpGranted, Key: []byte(key), Token: 1})
		ParseReply(frame, &m)
		ParseRequest(frame, &m)
		CheckKey(key)
		Digest("secret", frame)
	}))
}

// Whatever a parser accepts encodes to the same bytes, and no strict prefix of it parses.
func FuzzParse(f *testing.F) {
	for _, v := range vectors(f) {
		f.Add(v.frame(f))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, parse := range []Parser{ParseChallenge, ParseDigest, ParseRequest, ParseReply} {
			var m Message
			n, err := parse(data, &m)
			if n == 0 {
				require.True(t, err != nil || len(data) < MaxFrame)
				continue
			}
			require.LessOrEqual(t, n, MaxFrame)
			require.True(t, bytes.Equal(data[:n], Append(nil, &m)))
			if layouts[m.Op].hasKey() {
				again, err := ParseText(m.String())
				require.NoError(t, err)
				require.Equal(t, m, again)
			}
			for split := range n {
				short, err := parse(data[:split], &m)
				require.True(t, short == 0 && err == nil)
			}
		}
	})
}

func BenchmarkRoundTrip(b *testing.B) {
	granted := Message{Op: OpGranted, Key: []byte("invoice/73"), Token: 1 << 40, Owner: 1 << 60}
	var buf []byte
	var m Message
	for b.Loop() {
		buf = Append(buf[:0], &granted)
		ParseReply(buf, &m)
	}
}

func TestDigestOfLongSecret(t *testing.T) {
	secret := strings.Repeat("secret-", 100)
	nonce := []byte("nonce")
	sum := sha256.Sum256(append([]byte(secret), nonce...))

	var digest [DigestSize]byte
	require.Zero(t, testing.AllocsPerRun(10, func() { digest = Digest(secret, nonce) }))
	require.Equal(t, base64.RawURLEncoding.EncodeToString(sum[:]), string(digest[:]))
}
