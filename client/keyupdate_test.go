package client_test

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/tls"
	"encoding/binary"
	"encoding/hex"
	"net"
	"sync/atomic"
)

// updateKeys returns a TLS 1.3 listener whose connections request a key update before each write. Package crypto/tls
// responds to such requests but cannot send them, so the connections decrypt and re-encrypt its records.
func updateKeys(l net.Listener, config *tls.Config) net.Listener { return &keyUpdater{l, config} }

type keyUpdater struct {
	net.Listener
	config *tls.Config
}

func (l *keyUpdater) Accept() (net.Conn, error) {
	raw, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	r := &rekeyed{Conn: raw}
	config := l.config.Clone()
	config.MinVersion = tls.VersionTLS13
	config.SessionTicketsDisabled = true
	config.KeyLogWriter = secretReader{r}
	return &rekeyedTLS{tls.Server(r, config), r}, nil
}

// rekeyedTLS detects the end of the handshake.
type rekeyedTLS struct {
	*tls.Conn
	stream *rekeyed
}

func (c *rekeyedTLS) Write(b []byte) (int, error) {
	if err := c.Handshake(); err != nil {
		return 0, err
	}
	c.stream.ready.Store(true)
	return c.Conn.Write(b)
}

// rekeyed is the stream beneath a node's TLS connection. Once it is ready, each Write is exactly one record.
type rekeyed struct {
	net.Conn
	ready    atomic.Bool
	from, to keys // crypto/tls encrypts with from; the client decrypts with to
}

func (r *rekeyed) Write(record []byte) (int, error) {
	if !r.ready.Load() {
		return r.Conn.Write(record)
	}
	const handshake, keyUpdate, requested = 22, 24, 1
	out := r.to.seal([]byte{keyUpdate, 0, 0, 1, requested, handshake})
	r.to = newKeys(r.to.expand("traffic upd", sha256.Size))
	content, err := r.from.aead.Open(nil, r.from.nonce(), record[headerSize:], record[:headerSize])
	if err == nil {
		_, err = r.Conn.Write(append(out, r.to.seal(content)...))
	}
	if err != nil {
		return 0, err
	}
	return len(record), nil
}

// secretReader extracts the server's traffic secret from an NSS key log.
type secretReader struct{ *rekeyed }

func (r secretReader) Write(line []byte) (int, error) {
	if words := bytes.Fields(line); string(words[0]) == "SERVER_TRAFFIC_SECRET_0" {
		secret, err := hex.AppendDecode(nil, words[2])
		if err != nil {
			return 0, err
		}
		r.from, r.to = newKeys(secret), newKeys(secret)
	}
	return len(line), nil
}

const headerSize = 5 // bytes in a TLS record header

// keys holds the TLS_AES_128_GCM_SHA256 state for one direction of a connection (RFC 8446, sections 5 and 7).
type keys struct {
	secret  []byte
	aead    cipher.AEAD
	iv      []byte
	records uint64 // sequence number of the next record
}

func newKeys(secret []byte) keys {
	k := keys{secret: secret}
	block, err := aes.NewCipher(k.expand("key", 16))
	if err == nil {
		k.aead, err = cipher.NewGCM(block)
	}
	if err != nil {
		panic(err)
	}
	k.iv = k.expand("iv", k.aead.NonceSize())
	return k
}

// expand is HKDF-Expand-Label without a context.
func (k *keys) expand(label string, size int) []byte {
	label = "tls13 " + label
	info := string([]byte{0, byte(size), byte(len(label))}) + label + "\x00"
	out, err := hkdf.Expand(sha256.New, k.secret, info, size)
	if err != nil {
		panic(err)
	}
	return out
}

// nonce returns the nonce for the next record.
func (k *keys) nonce() []byte {
	nonce := bytes.Clone(k.iv)
	last := nonce[len(nonce)-8:]
	binary.BigEndian.PutUint64(last, binary.BigEndian.Uint64(last)^k.records)
	k.records++
	return nonce
}

// seal encrypts content, whose last byte is its content type, into a record.
func (k *keys) seal(content []byte) []byte {
	header := []byte{23, 3, 3, 0, 0}
	binary.BigEndian.PutUint16(header[3:], uint16(len(content)+k.aead.Overhead()))
	return k.aead.Seal(header, k.nonce(), content, header)
}
