package main

import (
	"bufio"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"
	"time"

	"ticketing/model/fault"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/wasm/guest"
)

// tlsRecordMax is the maximum plaintext size of a TLS record (RFC 8446, section 5.1). The server forwards each record
// separately.
const tlsRecordMax = 1 << 14

// tlsKey is the private key shared by all certificates.
var tlsKey = ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))

// authority returns the CA certificate the client trusts.
var authority = sync.OnceValue(func() *x509.Certificate {
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "authority"}, IsCA: true, BasicConstraintsValid: true, NotAfter: validUntil(),
	}
	certificate, err := x509.ParseCertificate(issue(template, template).Certificate[0])
	if err != nil {
		panic(err)
	}
	return certificate
})

func validUntil() time.Time { return time.Now().AddDate(200, 0, 0) }

func issue(template, issuer *x509.Certificate) tls.Certificate {
	der, err := x509.CreateCertificate(rand.Reader, template, issuer, tlsKey.Public(), tlsKey)
	if err != nil {
		panic(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: tlsKey}
}

// tlsNodes acts as the TLS server for every node a process connects to. TLS is terminated inside the guest because the
// simulator needs to read the frames in plaintext.
type tlsNodes struct {
	env        *guest.Env
	sharedName string                 // the name in every node's certificate; if empty, each node has its own
	configs    map[string]*tls.Config // keyed by server name
	modern     bool                   // the next handshake uses TLS 1.3
}

// newTLSNodes returns the TLS servers and a client configuration that trusts them.
func newTLSNodes(env *guest.Env) (*tlsNodes, *tls.Config) {
	n := &tlsNodes{env: env, configs: map[string]*tls.Config{}, modern: env.Choose("tls-1.3", 4) == 0}
	if env.Choose("tls-own-names", 4) == 0 {
		n.sharedName = "node"
	}
	client := &tls.Config{
		RootCAs:                     x509.NewCertPool(),
		ServerName:                  n.sharedName,
		CurvePreferences:            []tls.CurveID{tls.X25519},
		ClientSessionCache:          tls.NewLRUClientSessionCache(len(env.Addrs)),
		DynamicRecordSizingDisabled: true, // split only writes larger than tlsRecordMax
	}
	client.RootCAs.AddCert(authority())
	return n, client
}

// nameOf returns the certificate name for the node at addr.
func (n *tlsNodes) nameOf(addr string) string {
	if n.sharedName != "" {
		return n.sharedName
	}
	if host, _, err := net.SplitHostPort(addr); err == nil {
		return host
	}
	return addr
}

// templateFor returns a certificate template for a host name or an IP address. A certificate cannot name an address's
// zone, which has a meaning only on the client's machine.
func templateFor(name string) *x509.Certificate {
	if ip, err := netip.ParseAddr(name); err == nil {
		return &x509.Certificate{IPAddresses: []net.IP{ip.AsSlice()}, NotAfter: validUntil()}
	}
	return &x509.Certificate{DNSNames: []string{name}, NotAfter: validUntil()}
}

// config returns a server configuration with a valid certificate for the given name. Only a process's first handshake
// may use TLS 1.3. The rest use TLS 1.2, which is faster because it can resume a session without public-key operations.
func (n *tlsNodes) config(name string) *tls.Config {
	config := n.configs[name]
	if config == nil {
		certificate := issue(templateFor(name), authority())
		config = &tls.Config{Certificates: []tls.Certificate{certificate}, MaxVersion: tls.VersionTLS12}
		n.configs[name] = config
	}
	if n.modern {
		n.modern = false
		return &tls.Config{Certificates: config.Certificates, SessionTicketsDisabled: true}
	}
	return config
}

// A faultInjector decides when to inject faults on a connection. Connections from package guest implement it.
type faultInjector interface{ MaybeInject(fault.Fault) bool }

// terminate starts a TLS server in front of the node at addr and returns a connection to that server. The server
// forwards decrypted traffic to the node over the given plaintext connection.
func (n *tlsNodes) terminate(plain net.Conn, addr string, faults faultInjector) net.Conn {
	fromClient, toServer := io.Pipe()
	fromServer, toClient := io.Pipe()
	c := &clientEnd{pipeConn: newPipeConn(plain, fromServer, toServer)}
	serverEnd := newPipeConn(plain, fromClient, toClient)

	c.server.Go(func() {
		// Wait for the node's first byte before responding, so that the handshake stalls if the node is silent and
		// fails if the node hangs up.
		fromNode := bufio.NewReader(plain)
		var server *tls.Conn
		_, err := fromNode.Peek(1)
		if err == nil {
			server, err = n.accept(&serverEnd, n.nameOf(addr), faults.MaybeInject(fault.TLSFailure))
		}
		if err != nil {
			fromClient.CloseWithError(err)
			toClient.CloseWithError(err)
			return
		}

		c.secured = true
		c.server.Go(func() {
			_, err := io.Copy(plain, server)
			fromClient.CloseWithError(err)
		})
		_, err = fromNode.WriteTo(server)
		toClient.CloseWithError(err)
	})
	return c
}

// accept performs the server side of a TLS handshake for the given name. If the fails argument is true, it deliberately
// breaks the handshake.
func (n *tlsNodes) accept(conn net.Conn, name string, fails bool) (*tls.Conn, error) {
	if fails {
		return nil, n.failHandshake(conn, name)
	}
	server := tls.Server(conn, n.config(name))
	err := server.Handshake()
	// Package tls wraps the peer's alerts in this way. A client that gives up for any other reason just hangs up.
	if alert, ok := errors.AsType[*net.OpError](err); ok && alert.Op == "remote error" {
		fail(n.env, adapter.PropertyReports, "the client rejects a certificate that is valid for the node",
			"the node is "+name, err)
	}
	return server, err
}

// failHandshake breaks a handshake in a randomly chosen way and returns the error to close the connection with.
func (n *tlsNodes) failHandshake(conn net.Conn, name string) error {
	config := &tls.Config{SessionTicketsDisabled: true}
	switch n.env.Choose("tls-failure", 5) {
	case 0: // the server hangs up
		return io.EOF
	case 1: // the server has no certificate and sends an alert
	case 2: // the server does not speak TLS
		conn.Read(make([]byte, flightMax))
		conn.Write([]byte("HTTP/1.0 400 Bad Request\r\n\r\n"))
		return io.EOF
	case 3: // the certificate is for the wrong name
		config.Certificates = []tls.Certificate{issue(templateFor("stranger"), authority())}
	case 4: // the certificate is self-signed
		template := templateFor(name)
		config.Certificates = []tls.Certificate{issue(template, template)}
	}
	if tls.Server(conn, config).Handshake() == nil {
		fail(n.env, adapter.PropertyReports, "the client accepts a certificate that is not valid for the node")
	}
	return io.EOF
}

// flightMax is an upper bound on the size of a single write during a TLS handshake.
const flightMax = 4096

// A pipeConn is a connection whose reads and writes are diverted to pipes.
type pipeConn struct {
	net.Conn
	in  *io.PipeReader
	out *io.PipeWriter
	// buffered reads from the incoming pipe and is large enough for any handshake write. Pipes are synchronous, so
	// without a buffer the two sides would deadlock if one sent an alert while the other was writing.
	buffered *bufio.Reader
}

func newPipeConn(plain net.Conn, in *io.PipeReader, out *io.PipeWriter) pipeConn {
	return pipeConn{Conn: plain, in: in, out: out, buffered: bufio.NewReaderSize(in, flightMax)}
}

func (c *pipeConn) Read(p []byte) (int, error)  { return c.buffered.Read(p) }
func (c *pipeConn) Write(p []byte) (int, error) { return c.out.Write(p) }

// A clientEnd is the client's connection to the TLS server.
type clientEnd struct {
	pipeConn
	secured bool // the server has finished the handshake
	closing sync.Once
	server  sync.WaitGroup // tracks the forwarding goroutines
}

// Write blocks until the server has forwarded p, so that the client sees network stalls and errors.
func (c *clientEnd) Write(p []byte) (int, error) {
	n, err := c.out.Write(p)
	if err == nil && c.secured { // during the handshake, the server may reply before it reads again
		_, err = c.out.Write(nil) // blocks until the server's next read
	}
	return n, err
}

// Close is safe for concurrent use, because both the client and an interrupted handshake may call it.
func (c *clientEnd) Close() error {
	c.closing.Do(func() {
		c.Conn.Close()
		c.in.Close()
		c.out.Close()
		c.server.Wait() // otherwise the server's goroutines would be reported as client leaks
	})
	return nil
}
