package wire

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
)

// Append appends the encoding of m to dst and returns the extended buffer.
func Append(dst []byte, m *Message) []byte {
	l := layouts[m.Op]
	if l.letter != 0 {
		dst = append(dst, l.letter)
	}
	if l.times {
		dst = binary.BigEndian.AppendUint16(dst, m.Wait)
		dst = binary.BigEndian.AppendUint16(dst, m.Lease)
	}
	if l.token {
		dst = binary.BigEndian.AppendUint64(dst, m.Token)
	}
	if l.owner {
		dst = binary.BigEndian.AppendUint64(dst, m.Owner)
	}

	switch {
	case l.hasKey():
		dst = append(dst, m.Key...)
	case m.Op == OpChallenge:
		dst = append(dst, m.Key...)
		dst = append(dst, ' ')
		dst = append(dst, m.Text...)
	case m.Op != OpKeepAlive:
		dst = append(dst, m.Text...)
	}
	return append(dst, '\n')
}

// ChallengeName is the name our server sends in its challenges.
const ChallengeName = "sha256"

// DigestSize is the length of a digest in bytes.
const DigestSize = 43

// Digest returns the answer to a challenge: SHA-256(secret ‖ nonce), encoded as unpadded base64url. Digests must not be
// logged, because a weak secret can be guessed from its digest (rule redact).
func Digest(secret string, nonce []byte) (digest [DigestSize]byte) {
	var buf [sha256.BlockSize]byte // hash in chunks, because converting a long secret to []byte would allocate
	h := sha256.New()
	for secret != "" {
		n := copy(buf[:], secret)
		h.Write(buf[:n])
		secret = secret[n:]
	}
	h.Write(nonce)
	sum := h.Sum(buf[:0])
	base64.RawURLEncoding.Encode(digest[:], sum)
	return digest
}
