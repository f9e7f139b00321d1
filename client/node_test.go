package client_test

import (
	"io"
	"net"

	"ticketing/client/wire"
)

// The handshake of the scripted nodes.
var (
	challenge   = frame("challenge nonce")
	digestBytes = wire.Digest("secret", []byte("nonce"))
	digest      = string(digestBytes[:])
	greeting    = frame("digest "+digest) + leaderCheck(wire.OpRelease)
)

// frame returns the bytes of a message that is given as for wire.ParseText.
func frame(text string) string {
	m, err := wire.ParseText(text)
	if err != nil {
		panic(err)
	}
	return string(wire.Append(nil, &m))
}

// leaderCheck returns the bytes of the leader check or of its reply.
func leaderCheck(op wire.Op) string {
	m := wire.Message{Op: op, Key: []byte(wire.LeaderCheckKey), Token: wire.LeaderCheckToken}
	return string(wire.Append(nil, &m))
}

// exchange sends data, and returns the client's next write.
func exchange(conn net.Conn, data string) []byte {
	io.WriteString(conn, data)
	buf := make([]byte, 4096)
	n, _ := conn.Read(buf)
	return buf[:n]
}

// silent is a node that reads everything and sends nothing.
func silent(conn net.Conn) { io.Copy(io.Discard, conn) }

// hangUp is a node that closes the connection.
func hangUp(net.Conn) {}

// sends returns a node that sends data and then stays silent.
func sends(data string) func(net.Conn) {
	return func(conn net.Conn) {
		go io.WriteString(conn, data)
		silent(conn)
	}
}

// afterDigest returns a node that sends the challenge, reads the answer, and continues as next.
func afterDigest(next func(net.Conn)) func(net.Conn) {
	return func(conn net.Conn) {
		exchange(conn, challenge)
		next(conn)
	}
}

// afterRequest returns a node that completes the handshake, reads a request, and continues as next.
func afterRequest(next func(net.Conn)) func(net.Conn) {
	return afterDigest(func(conn net.Conn) {
		exchange(conn, leaderCheck(wire.OpNotFound))
		next(conn)
	})
}
