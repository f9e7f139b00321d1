package wire04

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"

	"ticketing/client/wire"
)

// Handshake sizes, in bytes.
const (
	NonceSize     = 16
	ChallengeSize = len(greeting) + 2 + NonceSize
	DigestSize    = sha256.Size
)

const (
	version  = "\x00\x03" // wire 0.4 identifies itself as version 3
	greeting = "TCKCLI3\x00" + version

	refused  = 0
	accepted = 1
)

// A Fingerprint identifies a cluster. All of a cluster's nodes and clients are configured with the same fingerprint.
type Fingerprint [32]byte

// DefaultFingerprint returns the fingerprint our clusters use by default: the byte 7 repeated 32 times.
func DefaultFingerprint() Fingerprint {
	return Fingerprint(bytes.Repeat([]byte{7}, len(Fingerprint{})))
}

// UnmarshalText parses 64 hexadecimal digits. It rejects all zeros because the zero Fingerprint means unset.
func (f *Fingerprint) UnmarshalText(text []byte) error {
	b, err := hex.AppendDecode(nil, text)
	if err != nil || len(b) != len(f) || Fingerprint(b) == (Fingerprint{}) {
		return errors.New("a fingerprint must be 64 hexadecimal digits, not all 0")
	}
	*f = Fingerprint(b)
	return nil
}

// mode returns 0 for a single node and 1 for a member of a cluster.
func mode(slot uint8) byte {
	if slot == NoSlot {
		return 0
	}
	return 1
}

// Digest returns the response to a challenge from the node in the given slot. For a single-node service, pass NoSlot;
// Digest then ignores cluster and uses a fixed fingerprint. The digest must not be logged (see rule redact).
func Digest(secret string, cluster Fingerprint, slot uint8, nonce []byte) [DigestSize]byte {
	if slot == NoSlot {
		cluster = sha256.Sum256([]byte("ticketing/single/v3"))
	}
	h := hmac.New(sha256.New, []byte(secret))
	h.Write([]byte("TCK/CLIENT/AUTH3" + version))
	h.Write([]byte{mode(slot)})
	h.Write(cluster[:])
	h.Write([]byte{slot})
	h.Write(bytes.Clone(nonce)) // a copy, so that the caller's nonce does not escape to the heap
	return [DigestSize]byte(h.Sum(nil))
}

// ParseChallenge is the [wire.Parser] for the first message from a server. A client must also check that m.Slot matches
// the node it dialed.
func ParseChallenge(buf []byte, m *wire.Message) (int, error) {
	*m = wire.Message{}
	if len(buf) < ChallengeSize {
		return 0, nil
	}
	rest, ok := bytes.CutPrefix(buf[:ChallengeSize:ChallengeSize], []byte(greeting))
	slot := rest[1]
	if !ok || rest[0] != mode(slot) || !validSlot(slot, maxNodes) {
		return 0, ErrChallenge
	}
	*m = wire.Message{Op: wire.OpChallenge, Slot: slot, Text: rest[2:]}
	return ChallengeSize, nil
}

// ParseDigest is the [wire.Parser] for the first message from a client. The caller must compare m.Text with the result
// of [Digest].
func ParseDigest(buf []byte, m *wire.Message) (int, error) {
	*m = wire.Message{}
	if len(buf) < DigestSize {
		return 0, nil
	}
	*m = wire.Message{Op: wire.OpDigest, Text: buf[:DigestSize:DigestSize]}
	return DigestSize, nil
}

// ParseVerdict is the [wire.Parser] for the second message from a server: wire.OpAccepted or wire.OpRefused.
func ParseVerdict(buf []byte, m *wire.Message) (int, error) {
	*m = wire.Message{}
	switch {
	case len(buf) == 0:
		return 0, nil
	case buf[0] == accepted:
		m.Op = wire.OpAccepted
	case buf[0] == refused:
		m.Op = wire.OpRefused
	default:
		return 0, ErrOp
	}
	return 1, nil
}
