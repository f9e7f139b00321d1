package client_test

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"math/big"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client"
	"ticketing/client/clienttest"
	"ticketing/sim/simtest/long"
)

// issue returns a self-signed certificate for name, and adds it to trusted.
func issue(name string, notAfter time.Time, trusted *x509.CertPool) tls.Certificate {
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{name}, NotAfter: notAfter}
	template.Subject.CommonName = name
	der, _ := x509.CreateCertificate(nil, template, template, public, private)
	leaf, _ := x509.ParseCertificate(der)
	trusted.AddCert(leaf)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private, Leaf: leaf}
}

// buffered makes an in-memory connection take bytes that nobody reads yet, as a socket does. TLS alerts need that.
func buffered(conn net.Conn) net.Conn {
	near, far := net.Pipe()
	relay := func(to, from net.Conn) {
		chunks := make(chan []byte, 64)
		go func() {
			defer to.Close()
			for chunk := range chunks {
				to.Write(chunk)
			}
		}()
		defer close(chunks)
		for {
			buf := make([]byte, 4096)
			n, err := from.Read(buf)
			if err != nil {
				return
			}
			chunks <- buf[:n]
		}
	}
	go relay(far, conn)
	go relay(conn, far)
	return near
}

// tlsCluster starts three nodes, each with a certificate for its own name only. change may edit a node's configuration.
func tlsCluster(change func(node int, c *tls.Config, trusted *x509.CertPool)) (*clienttest.Server, client.Options) {
	network, trusted := clienttest.NewNetwork(nil), x509.NewCertPool()
	var o clienttest.Options
	for i := range 3 {
		name := fmt.Sprint("node", i)
		config := &tls.Config{Certificates: []tls.Certificate{issue(name, time.Now().AddDate(1, 0, 0), trusted)}}
		config.CurvePreferences = []tls.CurveID{tls.X25519}
		change(i, config, trusted)
		o.Addrs = append(o.Addrs, name+":5225")
		o.Listeners = append(o.Listeners, tls.NewListener(network.Listen(name+":5225"), config))
	}
	dial := func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := network.Dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		return buffered(conn), nil
	}
	return clienttest.New(o), client.Options{Addrs: o.Addrs, TLS: &tls.Config{RootCAs: trusted}, Dial: dial}
}

// The certificate of the leader has expired. The followers name the leader, or else one of them is down.
func TestLeadersCertificateIsNamed(t *testing.T) {
	for _, followerIsDown := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s, o := tlsCluster(func(node int, c *tls.Config, trusted *x509.CertPool) {
				if node == 0 {
					c.Certificates[0] = issue("node0", time.Now().Add(-time.Hour), trusted)
				}
			})
			t.Cleanup(s.Close)
			if followerIsDown {
				o.Addrs = append(o.Addrs, "down:5225")
			}
			warnings := logWarnings(&o)
			c := start(t, o)

			for range long.N(15, 40) {
				err := try(c, time.Second)
				require.ErrorContains(t, err, "cannot connect to node0:5225: tls: failed to verify certificate")
				require.NotErrorIs(t, err, client.ErrNoLeader)
			}
			require.NoError(t, c.Close(background))
			require.Equal(t, 1, strings.Count(warnings.String(), `"connection ended" addr=node0`), warnings)
		})
	}
}

func TestEachNodeHasItsOwnName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, o := tlsCluster(func(int, *tls.Config, *x509.CertPool) {})
		t.Cleanup(s.Close)
		c := start(t, o)
		for leader := range 3 {
			s.SetLeader(leader)
			synctest.Wait()
			acquire(t, c, fmt.Sprint(leader))
		}
	})
}
