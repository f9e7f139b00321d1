package main

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"sync"
	"time"
)

// tlsConfigs returns the configurations of a client and of a server that it trusts.
var tlsConfigs = sync.OnceValues(func() (client, server *tls.Config) {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	template := &x509.Certificate{DNSNames: []string{"node"}, NotAfter: time.Now().AddDate(200, 0, 0)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		panic(err)
	}
	certificate, err := x509.ParseCertificate(der)
	if err != nil {
		panic(err)
	}

	client = &tls.Config{
		RootCAs:                     x509.NewCertPool(),
		ServerName:                  "node",
		CurvePreferences:            []tls.CurveID{tls.X25519},
		DynamicRecordSizingDisabled: true, // one record for each write
	}
	client.RootCAs.AddCert(certificate)
	server = &tls.Config{
		Certificates:           []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}},
		SessionTicketsDisabled: true,
	}
	return client, server
})

// terminateTLS returns a connection to a TLS server that forwards to plain. TLS ends inside the guest because the
// simulator has to read the frames.
func terminateTLS(plain net.Conn) net.Conn {
	fromClient, toServer := io.Pipe()
	fromServer, toClient := io.Pipe()
	_, config := tlsConfigs()
	server := tls.Server(&pipeConn{Conn: plain, in: fromClient, out: toClient}, config)

	c := &clientEnd{pipeConn: pipeConn{Conn: plain, in: fromServer, out: toServer}}
	c.server.Go(func() {
		_, err := io.Copy(plain, server)
		fromClient.CloseWithError(err)
	})
	c.server.Go(func() {
		_, err := io.Copy(server, plain)
		toClient.CloseWithError(err)
	})
	return c
}

// A pipeConn is a connection whose reads and writes are diverted to pipes.
type pipeConn struct {
	net.Conn
	in  *io.PipeReader
	out *io.PipeWriter
}

func (c *pipeConn) Read(p []byte) (int, error)  { return c.in.Read(p) }
func (c *pipeConn) Write(p []byte) (int, error) { return c.out.Write(p) }

// A clientEnd is the client's connection to the TLS server.
type clientEnd struct {
	pipeConn
	greeted bool // the ClientHello has been written
	closing sync.Once
	server  sync.WaitGroup // the goroutines that forward
}

// Write returns only once the server has forwarded p, so that stalls and errors of the network reach the client.
func (c *clientEnd) Write(p []byte) (int, error) {
	n, err := c.out.Write(p)
	if err == nil && c.greeted { // the server replies to the ClientHello before it reads again
		_, err = c.out.Write(nil) // waits for the next read
	}
	c.greeted = true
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
