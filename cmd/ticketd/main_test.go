package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"net"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/stretchr/testify/require"

	"ticketing/client"
	"ticketing/client/clienttest"
	"ticketing/client/wire"
	"ticketing/model/wire04"
)

// TestServes exercises ticketd through a client and through its standard input.
func TestServes(t *testing.T) {
	file := filepath.Join(t.TempDir(), "secret")
	require.NoError(t, os.WriteFile(file, []byte("secret\r\n"), 0o600))
	ctx, stop := context.WithCancel(context.Background())
	stdin, commands := io.Pipe()
	output, stdout := io.Pipe()
	ended := make(chan error)
	go func() {
		ended <- run(ctx, []string{"--listen", "127.0.0.1:0,127.0.0.1:0", "--secret-file", file}, stdin, stdout)
	}()
	lines := bufio.NewScanner(output)
	next := func() string { require.True(t, lines.Scan()); return lines.Text() }
	require.Contains(t, next(), "all locks are in memory")
	var addrs []string
	for range 2 {
		_, addr, ok := strings.Cut(next(), " listening on ")
		require.True(t, ok)
		addrs = append(addrs, addr)
	}

	o := client.Options{Addrs: addrs, Secret: "secret", Grace: time.Minute, CloseGrace: time.Millisecond}
	c, err := client.New(o)
	require.NoError(t, err)
	_, ok, err := c.Acquire(ctx, "key", client.AcquireOptions{Lease: time.Minute})
	require.NoError(t, err)
	require.True(t, ok)
	require.ErrorIs(t, c.Close(ctx), client.ErrUnreleased)
	wrong, err := net.Dial("tcp", addrs[0])
	require.NoError(t, err)
	defer wrong.Close()
	_, err = wrong.Write(wire.Append(nil, &wire.Message{Op: wire.OpDigest, Text: []byte("wrong")}))
	require.NoError(t, err)
	require.Regexp(t, `^ticketd: refused 127.0.0.1:\d+: wrong secret$`, next())
	for _, l := range []struct{ command, want string }{
		{"status", "ticketd: {Leader:0 Leaders:1 Locks:1 Granted:1 Denied:0 Released:0 NotFound:0}"},
		{"lead 1", "ticketd: node 1 is now the leader"},
		{"lead 2", `ticketd: no node "2"`},
		{"lead none", "ticketd: no leader"},
		{strings.Repeat("status ", 20_000), "ticketd: ignored a line longer than 64 KiB"},
		{"help", "ticketd: the commands are: lead N, lead none, status"},
	} {
		_, err := io.WriteString(commands, l.command+"\n")
		require.NoError(t, err)
		require.Equal(t, l.want, next())
	}
	stop()
	require.NoError(t, <-ended)
}

// TestMain lets a test run ticketd as a process.
func TestMain(m *testing.M) { testscript.Main(m, map[string]func(){"ticketd": main}) }

// The client follows a hint only if it has the name that the client was given. The server logs the rejected client to
// an output that nobody reads any more.
func TestHostNamesAndClosedOutput(t *testing.T) {
	t.Setenv("TICKETD_SECRET", "")
	cmd := exec.CommandContext(t.Context(), "ticketd", "--listen=localhost:0,localhost:0")
	output, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { cmd.Wait() })
	var addrs []string
	for lines := bufio.NewScanner(output); len(addrs) < 2 && lines.Scan(); {
		addrs = append(addrs, regexp.MustCompile(`localhost:\d+`).FindAllString(lines.Text(), 1)...)
	}
	require.Len(t, addrs, 2)
	require.NoError(t, output.Close())

	converse := func(secret string) string {
		conn, err := net.Dial("tcp", addrs[1])
		require.NoError(t, err)
		defer conn.Close()
		in := bufio.NewReader(conn)
		challenge, err := in.ReadString('\n')
		require.NoError(t, err)
		digest := wire.Digest(secret, []byte(strings.Fields(challenge)[1]))
		request := wire.Append(nil, &wire.Message{Op: wire.OpDigest, Text: digest[:]})
		_, err = conn.Write(wire.Append(request, &wire.Message{Op: wire.OpRelease, Key: []byte("k"), Token: 1}))
		require.NoError(t, err)
		reply, _ := in.ReadString('\n')
		return reply
	}
	for range 20 {
		converse("wrong")
	}
	require.Contains(t, converse(""), addrs[0])
}

// stuck is a writer that blocks forever, like a pipe that nobody reads.
type stuck struct{}

func (stuck) Write([]byte) (int, error) { select {} }

func TestExitsWithBlockedOutput(t *testing.T) {
	t.Setenv("TICKETD_SECRET", "secret")
	ctx, stop := context.WithCancel(context.Background())
	commands := iotest.ErrReader(io.EOF)
	time.AfterFunc(10*time.Millisecond, stop)
	require.NoError(t, run(ctx, []string{"--listen=127.0.0.1:0"}, commands, stuck{}))
}

func TestTLS(t *testing.T) {
	web := httptest.NewTLSServer(nil) // only its certificate is used
	web.Close()
	pair := web.TLS.Certificates[0]
	key, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	require.NoError(t, err)
	folder := t.TempDir()
	args := []string{"--listen=127.0.0.1:0", "--tls-cert=" + folder + "/cert", "--tls-key=" + folder + "/key"}
	for name, block := range map[string]pem.Block{
		"cert": {Type: "CERTIFICATE", Bytes: pair.Certificate[0]}, "key": {Type: "PRIVATE KEY", Bytes: key},
	} {
		require.NoError(t, os.WriteFile(filepath.Join(folder, name), pem.EncodeToMemory(&block), 0o600))
	}
	t.Setenv("TICKETD_SECRET", "secret")

	trusted := x509.NewCertPool()
	trusted.AddCert(web.Certificate())
	acquireOnce(t, client.Options{Secret: "secret", TLS: &tls.Config{RootCAs: trusted}}, args...)
}

// start runs ticketd until the test ends, and returns the address of its first node.
func start(t *testing.T, args ...string) string {
	output, stdout := io.Pipe()
	ended := make(chan error)
	go func() { ended <- run(t.Context(), args, strings.NewReader(""), stdout) }()
	t.Cleanup(func() { require.NoError(t, <-ended) })
	lines := bufio.NewScanner(output)
	require.True(t, lines.Scan())
	require.True(t, lines.Scan())
	_, addr, _ := strings.Cut(lines.Text(), " listening on ")
	return addr
}

// acquireOnce acquires a lock from a new single node, and returns the token.
func acquireOnce(t *testing.T, o client.Options, args ...string) uint64 {
	ctx := t.Context()
	o.Addrs = []string{start(t, args...)}
	o.Grace, o.CloseGrace = time.Minute, time.Millisecond
	c, err := client.New(o)
	require.NoError(t, err)
	grant, ok, err := c.Acquire(ctx, "key", client.AcquireOptions{Lease: time.Minute})
	require.NoError(t, err)
	require.True(t, ok)

	require.ErrorIs(t, c.Close(ctx), client.ErrUnreleased)
	return grant.Token()
}

func TestTokensIncreaseAcrossRestarts(t *testing.T) {
	t.Setenv("TICKETD_SECRET", "")
	before := acquireOnce(t, client.Options{}, "--listen=127.0.0.1:0")
	require.Greater(t, acquireOnce(t, client.Options{}, "--listen=127.0.0.1:0"), before)
}

func TestWire04(t *testing.T) {
	const secret = "sixteen-bytes-long"
	args := []string{"--wire=0.4", "--listen=127.0.0.1:0,127.0.0.1:0,127.0.0.1:0"}
	t.Setenv("TICKETD_SECRET", secret)
	t.Setenv("TICKETING_IDENTITY_FINGERPRINT", "2a")
	require.ErrorContains(t, run(t.Context(), args, strings.NewReader(""), io.Discard), "64 hexadecimal digits")
	t.Setenv("TICKETING_IDENTITY_FINGERPRINT", "2a"+strings.Repeat("00", 31))
	err := run(t.Context(), append(args, "--listen=127.0.0.1:0"), strings.NewReader(""), io.Discard)
	require.ErrorContains(t, err, "1, 3 or 5 nodes, not 4")

	conn, err := net.Dial("tcp", start(t, args...))
	require.NoError(t, err)
	defer conn.Close()
	receive := func(parse wire.Parser, size int) (m wire.Message) {
		buf := make([]byte, size)
		_, err := io.ReadFull(conn, buf)
		require.NoError(t, err)
		_, err = parse(buf, &m)
		require.NoError(t, err)
		return m
	}
	challenge := receive(wire04.ParseChallenge, wire04.ChallengeSize)
	digest := wire04.Digest(secret, wire04.Fingerprint{0x2a}, 0, challenge.Text)
	_, err = conn.Write(digest[:])
	require.NoError(t, err)
	require.Equal(t, wire.OpAccepted, receive(wire04.ParseVerdict, 1).Op)
}

func TestRotateLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		srv := clienttest.New(clienttest.Options{Nodes: 3})
		defer srv.Close()
		ctx, stop := context.WithTimeout(t.Context(), 4500*time.Millisecond)
		defer stop()
		rotateLeader(ctx, srv, time.Second)
		require.Equal(t, clienttest.Status{Leader: 1, Leaders: 5}, srv.Status())
	})
}

func TestInvalidArguments(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer taken.Close()
	t.Setenv("TICKETD_SECRET", "secret")
	for arg, want := range map[string]string{
		"--nonsense":                        "unknown flag",
		"--violate=nothing":                 "--violate must be one of",
		"--advertise=a:1,b:1":               "--advertise: 2 addresses for 1 nodes",
		"--advertise=\tb:1":                 "contains whitespace",
		"--advertise=a\nb:1":                "--advertise: ",
		"--wire=0.1":                        "--wire must be one of",
		"--wire=0.4":                        "a secret of at least 16 bytes",
		"--listen=:0,:0":                    "add --advertise",
		"--listen=x":                        "--listen: ",
		"--listen=":                         "--listen: ",
		"--listen=" + taken.Addr().String(): "address already in use",
		"--rotate-leader=1s":                "at least two nodes",
		"--rotate-leader=-1s":               "a positive interval",
		"--secret-file=.":                   "--secret-file: ",
		"--secret-file=/no/such/file":       "--secret-file: ",
		"--secret-file=/dev/zero":           "--secret-file: ",
		"--tls-cert=/no/such/file":          "--tls-cert, --tls-key: ",
	} {
		var stdout bytes.Buffer
		require.ErrorContains(t, run(context.Background(), []string{arg}, strings.NewReader(""), &stdout), want)
		require.Empty(t, stdout.String())
	}
	t.Setenv("TICKETD_SECRET", "")
	err = run(context.Background(), []string{"--listen=:0"}, strings.NewReader(""), io.Discard)
	require.ErrorContains(t, err, "--listen: :0 is not a loopback address")
	var help strings.Builder
	require.NoError(t, run(context.Background(), []string{"--help"}, strings.NewReader(""), &help))
	for _, word := range []string{"lead none", "status", "double-grant", "early-expiry"} {
		require.Contains(t, help.String(), word)
	}
}

// The Kubernetes manifest uses valid flags. Kong only honours --help if the flags before it parse.
func TestManifest(t *testing.T) {
	manifest, err := os.ReadFile("../../.ci/deploy/ticketd.yaml")
	require.NoError(t, err)
	flags := regexp.MustCompile(`--\S+=\S+`).FindAllString(string(manifest), -1)
	require.Len(t, flags, 4, "one of them in a comment")
	require.NoError(t, run(context.Background(), append(flags[1:], "--help"), strings.NewReader(""), io.Discard))
	require.Error(t, run(context.Background(), append(flags, "--help"), strings.NewReader(""), io.Discard))
}
