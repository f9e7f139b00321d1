package main

import (
	"bufio"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"io"
	"net"
	"sync"
	"time"

	"ticketing/model/fault"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/wasm/guest"
)

// tlsRecordMax is the most bytes of plaintext in a record (RFC 8446, section 5.1). The server forwards each record by
// itself.
const tlsRecordMax = 1 << 14

// tlsKey is the key of every certificate.
var tlsKey = ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))

// authority returns the certificate that the client trusts.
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

// tlsNodes plays the TLS servers of all nodes for one process. TLS ends inside the guest because the simulator has to
// read the frames.
type tlsNodes struct {
	env        *guest.Env
	sharedName string                 // the name in the certificates of all nodes; if it is empty, each has its own
	configs    map[string]*tls.Config // by name
	modern     bool                   // the next handshake uses TLS 1.3
}

// newTLSNodes returns the servers, and the configuration of a client that trusts them.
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
		DynamicRecordSizingDisabled: true, // only a write of more than tlsRecordMax bytes is divided
	}
	client.RootCAs.AddCert(authority())
	return n, client
}

// nameOf returns the name in the certificate of the node at addr.
func (n *tlsNodes) nameOf(addr string) string {
	if n.sharedName != "" {
		return n.sharedName
	}
	if host, _, err := net.SplitHostPort(addr); err == nil {
		return host
	}
	return addr
}

// config returns the configuration of a server with a valid certificate for name. At most the first handshake of a
// process uses TLS 1.3. The others use TLS 1.2, which resumes a session without the arithmetic that makes them slow.
func (n *tlsNodes) config(name string) *tls.Config {
	config := n.configs[name]
	if config == nil {
		certificate := issue(&x509.Certificate{DNSNames: []string{name}, NotAfter: validUntil()}, authority())
		config = &tls.Config{Certificates: []tls.Certificate{certificate}, MaxVersion: tls.VersionTLS12}
		n.configs[name] = config
	}
	if n.modern {
		n.modern = false
		return &tls.Config{Certificates: config.Certificates, SessionTicketsDisabled: true}
	}
	return config
}

// faulty is the part of a connection of package guest that draws its faults.
type faulty interface{ Strikes(fault.Fault) bool }

// terminate returns a connection to the TLS server of the node at addr, which forwards to plain.
func (n *tlsNodes) terminate(plain net.Conn, addr string, faults faulty) net.Conn {
	fromClient, toServer := io.Pipe()
	fromServer, toClient := io.Pipe()
	c := &clientEnd{pipeConn: newPipeConn(plain, fromServer, toServer)}
	serverEnd := newPipeConn(plain, fromClient, toClient)

	c.server.Go(func() {
		// The server answers only once the node has sent something. So the handshake stalls if the node is silent, and
		// fails if the node hangs up.
		fromNode := bufio.NewReader(plain)
		var server *tls.Conn
		_, err := fromNode.Peek(1)
		if err == nil {
			server, err = n.accept(&serverEnd, n.nameOf(addr), faults.Strikes(fault.TLSFailure))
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

// accept performs the handshake of the server with the given name, or makes it fail.
func (n *tlsNodes) accept(conn net.Conn, name string, fails bool) (*tls.Conn, error) {
	if fails {
		return nil, n.failHandshake(conn, name)
	}
	config := n.config(name)
	server := tls.Server(conn, &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if hello.ServerName != name {
			fail(n.env, adapter.PropertyReports, "the client expects the certificate of another name than the node's",
				"it expects "+hello.ServerName, "the node is "+name)
			// Within one step, the invariants come first. They would report a connection that is closed without a cause.
			time.Sleep(time.Millisecond)
		}
		return config, nil
	}})
	return server, server.Handshake()
}

// failHandshake breaks a handshake in one of several ways, and returns an error for the connection.
func (n *tlsNodes) failHandshake(conn net.Conn, name string) error {
	config := &tls.Config{SessionTicketsDisabled: true}
	switch n.env.Choose("tls-failure", 5) {
	case 0: // the server hangs up
		return io.EOF
	case 1: // the server has no certificate, and sends an alert
	case 2: // the server does not speak TLS
		conn.Read(make([]byte, flightMax))
		conn.Write([]byte("HTTP/1.0 400 Bad Request\r\n\r\n"))
		return io.EOF
	case 3: // the certificate has another name
		template := &x509.Certificate{DNSNames: []string{"stranger"}, NotAfter: validUntil()}
		config.Certificates = []tls.Certificate{issue(template, authority())}
	case 4: // the certificate is signed by nobody but itself
		template := &x509.Certificate{DNSNames: []string{name}, NotAfter: validUntil()}
		config.Certificates = []tls.Certificate{issue(template, template)}
	}
	if tls.Server(conn, config).Handshake() == nil {
		fail(n.env, adapter.PropertyReports, "the client accepts a certificate that is not valid for the node")
	}
	return io.EOF
}

// flightMax is more than either side writes at once during a handshake.
const flightMax = 4096

// A pipeConn is a connection whose reads and writes are diverted to pipes.
type pipeConn struct {
	net.Conn
	in  *io.PipeReader
	out *io.PipeWriter
	// buffered takes all of a flight out of in. Otherwise one side could write an alert while the other is still
	// writing, and both would block.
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
	server  sync.WaitGroup // the goroutines that forward
}

// Write returns only once the server has forwarded p, so that stalls and errors of the network reach the client.
func (c *clientEnd) Write(p []byte) (int, error) {
	n, err := c.out.Write(p)
	if err == nil && c.secured { // during the handshake, the server may reply before it reads again
		_, err = c.out.Write(nil) // waits for the next read
	}
	return n, err
}

// Close may be called concurrently, by the client and by an interrupted handshake.
func (c *clientEnd) Close() error {
	c.closing.Do(func() {
		c.Conn.Close()
		c.in.Close()
		c.out.Close()
		c.server.Wait() // or they would count as leaks of the client
	})
	return nil
}
