package interop

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client"
)

var python = flag.String("python", "", "directory that contains the vendor's Python package")

// The second key has the maximum length in bytes.
var keys = [...]string{"printer", strings.Repeat("é", 64)}

// TestPython makes the vendor's Python client and ours contend for the same locks.
func TestPython(t *testing.T) {
	if *python == "" {
		t.Skip("run .ci/interop python")
	}
	ticketd := build(t, "..")

	for name, s := range map[string]setup{
		"plain":   {nodes: 1},
		"cluster": {nodes: 3, secret: "sésame, ouvre-toi"},
		"tls":     {nodes: 3, secret: "secret", tls: true},
	} {
		t.Run(name, func(t *testing.T) {
			callers := s.start(t, ticketd)
			excludes(t, callers[0], callers[1])
			excludes(t, callers[1], callers[0])
			require.NoError(t, contend(callers))
		})
	}

	t.Run("detects a double grant", func(t *testing.T) {
		callers := setup{nodes: 1}.start(t, ticketd, "--violate=double-grant")

		// The server can violate only with every 20th grant, and only if that lock is held then. The callers can fall
		// into a rhythm in which it never is, so they get several starts.
		var err error
		for range 10 {
			if err = contend(callers); errors.Is(err, errOverlap) {
				break
			}
		}
		require.ErrorIs(t, err, errOverlap)
	})
}

// excludes checks that other times out while holder has a lock.
func excludes(t *testing.T, holder, other caller) {
	token, err := holder.acquire(keys[1], 0)
	require.NoError(t, err)
	require.NotZero(t, token)

	token, err = other.acquire(keys[1], 1)
	require.NoError(t, err)
	require.Zero(t, token)
	require.NoError(t, holder.release())
}

var errOverlap = errors.New("two callers hold one lock")

// A resource is what a lock protects. It checks mutual exclusion and the order of fencing tokens.
type resource struct {
	users atomic.Int32
	token atomic.Uint64
}

func (r *resource) use(token uint64) error {
	defer r.users.Add(-1)
	if r.users.Add(1) > 1 {
		return errOverlap
	}
	if last := r.token.Swap(token); token <= last {
		return fmt.Errorf("token %d follows %d", token, last)
	}
	time.Sleep(2 * time.Millisecond)
	return nil
}

// contend runs all callers concurrently. There are enough rounds for a line feed to occur in tokens and owners.
func contend(callers []caller) error {
	const rounds = 256
	var resources [len(keys)]resource
	errs := make([]error, len(callers))

	var wg sync.WaitGroup
	for i, c := range callers {
		wg.Go(func() {
			for round := range rounds {
				k := round % len(keys)
				token, err := c.acquire(keys[k], 0)
				if err != nil {
					errs[i] = errors.Join(errs[i], err)
					return
				}
				errs[i] = errors.Join(errs[i], resources[k].use(token), c.release())
			}
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

// A setup configures ticketd and its clients.
type setup struct {
	nodes  int
	secret string
	tls    bool
}

// start runs ticketd and returns four callers, alternately Go and Python. The leader is last in their address lists.
func (s setup) start(t *testing.T, ticketd string, flags ...string) (callers []caller) {
	addrs := freeAddrs(t, s.nodes)
	o := client.Options{Addrs: strings.Split(addrs, ","), Secret: s.secret, Grace: 10 * time.Second}
	slices.Reverse(o.Addrs)
	pemFile := ""
	if s.tls {
		pemFile, o.TLS = certificate(t)
		flags = append(flags, "--tls-cert", pemFile, "--tls-key", pemFile)
	}
	serve(t, ticketd, s.secret, append(flags, "--listen", addrs)...)

	c, err := client.New(o)
	require.NoError(t, err)
	t.Cleanup(func() { c.Close(context.Background()) })

	for range 2 {
		cmd := exec.CommandContext(t.Context(), "python3", "testdata/caller.py",
			strings.Join(o.Addrs, ","), s.secret, pemFile)
		cmd.Env = append(os.Environ(), "PYTHONPATH="+*python, "PYTHONUTF8=1")
		stdin, err := cmd.StdinPipe()
		require.NoError(t, err)
		p := &pythonCaller{calls: stdin, results: start(t, cmd)}
		callers = append(callers, &goCaller{client: c}, p)

		// Wait for Python to start, so that all callers contend from the first round.
		token, err := p.acquire("warm-up", 30)
		require.NoError(t, err)
		require.NotZero(t, token)
		require.NoError(t, p.release())
	}
	return callers
}

// certificate returns a file with a certificate for 127.0.0.1 and its key, and a configuration that trusts it.
func certificate(t *testing.T) (file string, config *tls.Config) {
	web := httptest.NewTLSServer(nil)
	web.Close()
	key, err := x509.MarshalPKCS8PrivateKey(web.TLS.Certificates[0].PrivateKey)
	require.NoError(t, err)

	file = filepath.Join(t.TempDir(), "server.pem")
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: web.Certificate().Raw})
	text = append(text, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
	require.NoError(t, os.WriteFile(file, text, 0o600))

	config = &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AddCert(web.Certificate())
	return file, config
}

// A caller holds at most one lock at a time.
type caller interface {
	// acquire waits for so many seconds, or indefinitely for 0. It returns token 0 if the wait ran out.
	acquire(key string, wait int) (token uint64, err error)
	release() error
}

var errNotReleased = errors.New("the grant was not released")

type goCaller struct {
	client *client.Client
	grant  *client.Grant
}

func (g *goCaller) acquire(key string, wait int) (uint64, error) {
	o := client.AcquireOptions{Wait: time.Duration(wait) * time.Second, Lease: time.Minute}
	if wait == 0 {
		o.Wait = time.Hour
	}
	grant, ok, err := g.client.Acquire(context.Background(), key, o)
	if !ok {
		return 0, err
	}
	g.grant = grant
	return grant.Token(), nil
}

func (g *goCaller) release() error {
	if ending, err := g.grant.Release(context.Background()); ending != client.Released {
		return errors.Join(errNotReleased, err)
	}
	return nil
}

// A pythonCaller forwards its calls to a process that runs testdata/caller.py.
type pythonCaller struct {
	calls   io.Writer
	results *bufio.Scanner
}

func (p *pythonCaller) call(result any, words ...any) error {
	fmt.Fprintln(p.calls, words...)
	if !p.results.Scan() {
		return errors.New("caller.py has exited")
	}
	return json.Unmarshal(p.results.Bytes(), result)
}

func (p *pythonCaller) acquire(key string, wait int) (token uint64, err error) {
	err = p.call(&token, "acquire", key, wait)
	return token, err
}

func (p *pythonCaller) release() error {
	released := false
	if err := p.call(&released, "release"); !released {
		return errors.Join(errNotReleased, err)
	}
	return nil
}
