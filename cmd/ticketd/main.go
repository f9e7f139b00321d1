// Command ticketd is a Ticketing server for trying out and testing clients over TCP. It speaks wire format 0.3, so it
// works with both our client and version 0.3.0 of the vendor's clients. It runs one node per listen address in a single
// process, with node 0 as the initial leader.
//
//	ticketd    # one node on 127.0.0.1:5225
//	ticketd --listen 127.0.0.1:5225,127.0.0.1:5226 --rotate-leader 5s --secret-file FILE
//
// Leader hints name the nodes as --listen does, or as --advertise does if it is set. Give clients the same names.
//
// With --wire 0.4, ticketd serves version 0.4.0 clients instead. Multi-key requests (key sets) are not supported. In
// this mode there must be 1, 3 or 5 nodes, and clients must list the nodes in the same order as --listen. The secret,
// if set, must be at least 16 bytes long. If there are several nodes, clients must also know the cluster's fingerprint,
// which defaults to 32 bytes of 0x07. To change it, set TICKETING_IDENTITY_FINGERPRINT to a hexadecimal value.
//
// The secret comes from --secret-file or TICKETD_SECRET. It may be empty only if all nodes listen on loopback.
//
// Use ticketd only for testing. Nothing is persisted, so a restart loses all locks, even those still in use. Fencing
// tokens start at the Unix time in nanoseconds, so they keep increasing across restarts unless the system clock is set
// back. Any client that knows the secret can release any lock and exhaust the server's connections and queues.
//
// The flags --tls-cert and --tls-key enable TLS. Each rejected connection is logged to standard output. Commands on
// standard input change the leader and print counters; --help lists them.
//
// The exit status is 0 after a shutdown signal, and 2 if an argument or file is invalid or an address is in use.
package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
	"unicode"

	"github.com/alecthomas/kong"

	"ticketing/client/clienttest"
	"ticketing/client/wire"
	"ticketing/cmd/internal/flags"
	"ticketing/cmd/internal/signals"
	"ticketing/model/wire04"
)

type cli struct {
	Listen       []string      `default:"127.0.0.1:5225" help:"Addresses to listen on, one per node."`
	Advertise    []string      `help:"Addresses that clients use, if different from --listen."`
	Wire         string        `enum:"0.3,0.4" default:"0.3" help:"Wire format: 0.3, or 0.4 without key sets."`
	SecretFile   string        `help:"File whose first line is the secret. Overrides TICKETD_SECRET."`
	TLSCert      string        `name:"tls-cert" help:"Serve TLS with this certificate (PEM)."`
	TLSKey       string        `name:"tls-key" help:"Private key for --tls-cert (PEM)."`
	RotateLeader time.Duration `help:"Make the next node the leader at this interval."`
	Violate      string        `enum:",double-grant,early-expiry" default:"" placeholder:"BUG" help:"${violate}"`
}

const description = `An in-memory Ticketing server for trying out and testing clients.

It reads these commands from standard input, one per line:

	lead N     make node N the leader
	lead none  leave the server without a leader
	status     print the leader and the counters`

const violateHelp = "Break the lock on purpose every 20 grants: double-grant grants a held lock again, and " +
	"early-expiry ends a lease after a tenth of its duration."

func main() {
	signal.Ignore(syscall.SIGPIPE) // Keep serving when nobody reads the output any more.
	if err := run(context.Background(), os.Args[1:], os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "ticketd:", err)
		os.Exit(2)
	}
}

// run serves until ctx is done or a signal arrives.
func run(ctx context.Context, args []string, stdin io.Reader, stdout io.Writer) error {
	var c cli
	helped := false
	parser := kong.Must(&c, kong.Name("ticketd"), kong.Writers(stdout, stdout), kong.Exit(func(int) { helped = true }),
		kong.Description(description), kong.Vars{"violate": violateHelp})
	if _, err := flags.Parse(parser, args); err != nil || helped {
		return err
	}

	secret, err := c.check()
	if err != nil {
		return err
	}
	fingerprint, err := c.checkWire(secret)
	if err != nil {
		return err
	}
	listeners, err := c.listen(secret == "")
	if err != nil {
		return err
	}

	names := make([]string, len(listeners))
	for i, l := range listeners {
		names[i] = nameOf(c.Listen[i], l)
	}
	if len(c.Advertise) == 0 {
		c.Advertise = names
	}

	ctx, stop := signal.NotifyContext(ctx, signals.Shutdown()...)
	defer stop()

	out := newPrinter(ctx, stdout)
	srv := clienttest.New(clienttest.Options{
		Listeners:      listeners,
		Addrs:          c.Advertise,
		Secret:         secret,
		Wire04:         c.Wire == "0.4",
		Fingerprint:    fingerprint,
		FirstToken:     uint64(time.Now().UnixNano()),
		PreserveLeases: true,
		Violation:      clienttest.Violation(c.Violate),
		Refused:        func(client net.Addr, why string) { out.print("refused %v: %s", client, why) },
	})
	defer srv.Close()

	out.print("for tests only: all locks are in memory")
	for i, name := range names {
		out.print("node %d listening on %s", i, name)
	}
	go serveCommands(srv, stdin, out)
	rotateLeader(ctx, srv, c.RotateLeader)
	return nil
}

// nameOf returns the address that l was given, with the port filled in if the system chose it. A client follows a hint
// only if it is spelled like one of its addresses, so the name must not be resolved.
func nameOf(given string, l net.Listener) string {
	host, port, _ := net.SplitHostPort(given)
	if strings.Trim(port, "0") != "" {
		return given
	}
	_, port, _ = net.SplitHostPort(l.Addr().String())
	return net.JoinHostPort(host, port)
}

// rotateLeader passes leadership to the next node every interval until ctx is done. An interval of 0 disables rotation.
func rotateLeader(ctx context.Context, srv *clienttest.Server, interval time.Duration) {
	ticks := time.Tick(interval)
	for {
		select {
		case <-ticks:
			srv.SetLeader((srv.Status().Leader + 1) % len(srv.Addrs))
		case <-ctx.Done():
			return
		}
	}
}

// A printer writes lines asynchronously. If the output is slow, it drops lines instead of blocking the server.
type printer chan string

func newPrinter(ctx context.Context, w io.Writer) printer {
	p := make(printer, 100)
	go func() {
		for {
			select {
			case line := <-p:
				fmt.Fprintln(w, "ticketd: "+line)
			case <-ctx.Done():
				return
			}
		}
	}()
	return p
}

func (p printer) print(format string, args ...any) {
	select {
	case p <- fmt.Sprintf(format, args...):
	default:
	}
}

// serveCommands executes commands from stdin, one per line, until EOF.
func serveCommands(srv *clienttest.Server, stdin io.Reader, out printer) {
	in := bufio.NewReaderSize(stdin, 64<<10)
	for {
		line, more, err := in.ReadLine()
		if errors.Is(err, syscall.EIO) { // A background job cannot read its terminal; retry until foregrounded.
			time.Sleep(time.Second)
			continue
		}
		if err != nil {
			return
		}
		if !more {
			out.print("%s", execute(srv, string(line)))
			continue
		}

		for more && err == nil {
			_, more, err = in.ReadLine()
		}
		out.print("ignored a line longer than 64 KiB")
	}
}

// check validates the flags and returns the secret.
func (c *cli) check() (secret string, err error) {
	if len(c.Advertise) != 0 && len(c.Advertise) != len(c.Listen) {
		return "", fmt.Errorf("--advertise: %d addresses for %d nodes", len(c.Advertise), len(c.Listen))
	}
	for _, a := range c.Listen {
		host, _, err := net.SplitHostPort(a)
		isWildcard := err == nil && (host == "" || net.ParseIP(host).IsUnspecified())
		if isWildcard && len(c.Listen) > 1 && len(c.Advertise) == 0 && c.Wire == "0.3" {
			return "", fmt.Errorf("--listen: %s names no host for the leader hints; add --advertise", a)
		}
	}
	for i, a := range c.Advertise {
		if err := wire.CheckAddr(a); err != nil {
			return "", fmt.Errorf("--advertise: %w", err)
		}
		if strings.ContainsFunc(a, unicode.IsSpace) {
			return "", fmt.Errorf("--advertise: %q contains whitespace", a)
		}
		if slices.Contains(c.Advertise[:i], a) {
			return "", fmt.Errorf("--advertise: two nodes are named %s", a)
		}
	}
	if c.RotateLeader < 0 || c.RotateLeader > 0 && len(c.Listen) < 2 {
		return "", errors.New("--rotate-leader: needs a positive interval and at least two nodes")
	}
	return c.secret()
}

// checkWire validates the settings specific to wire 0.4 and returns the cluster fingerprint, if set.
func (c *cli) checkWire(secret string) (f wire04.Fingerprint, err error) {
	if c.Wire != "0.4" {
		return f, nil
	}
	if text := os.Getenv("TICKETING_IDENTITY_FINGERPRINT"); text != "" {
		if err := f.UnmarshalText([]byte(text)); err != nil {
			return f, fmt.Errorf("TICKETING_IDENTITY_FINGERPRINT: %w", err)
		}
	}
	return f, wire04.CheckCluster(len(c.Listen), secret)
}

// secret reads the secret from the file or the environment. There is no flag for the value itself, because
// command lines are visible to all users of a machine.
func (c *cli) secret() (string, error) {
	if c.SecretFile == "" {
		return os.Getenv("TICKETD_SECRET"), nil
	}

	f, err := os.Open(c.SecretFile)
	if err != nil {
		return "", fmt.Errorf("--secret-file: %w", err)
	}
	defer f.Close()

	in := bufio.NewScanner(f)
	if !in.Scan() && in.Err() != nil {
		return "", fmt.Errorf("--secret-file: %w", in.Err())
	}
	return in.Text(), nil
}

// listen opens one listener per node. On error it leaves none open.
func (c *cli) listen(loopbackOnly bool) ([]net.Listener, error) {
	open := net.Listen
	if c.TLSCert != "" || c.TLSKey != "" {
		pair, err := tls.LoadX509KeyPair(c.TLSCert, c.TLSKey)
		if err != nil {
			return nil, fmt.Errorf("--tls-cert, --tls-key: %w", err)
		}
		open = func(network, addr string) (net.Listener, error) {
			return tls.Listen(network, addr, &tls.Config{Certificates: []tls.Certificate{pair}})
		}
	}

	var listeners []net.Listener
	for _, a := range c.Listen {
		l, err := open("tcp", a)
		if err == nil && loopbackOnly && !l.Addr().(*net.TCPAddr).IP.IsLoopback() {
			l.Close()
			err = fmt.Errorf("%s is not a loopback address, so it needs --secret-file or TICKETD_SECRET", a)
		}
		if err != nil {
			for _, l := range listeners {
				l.Close()
			}
			return nil, fmt.Errorf("--listen: %w", err)
		}
		listeners = append(listeners, l)
	}
	if len(listeners) == 0 {
		return nil, errors.New("--listen: no address")
	}
	return listeners, nil
}

// execute runs one command and returns its output.
func execute(srv *clienttest.Server, line string) string {
	words := strings.Fields(line)
	switch {
	case line == "status":
		return fmt.Sprintf("%+v", srv.Status())
	case line == "lead none":
		srv.SetLeader(-1)
		return "no leader"
	case len(words) == 2 && words[0] == "lead":
		node, err := strconv.Atoi(words[1])
		if err != nil || node < 0 || node >= len(srv.Addrs) {
			return "no node " + strconv.Quote(words[1])
		}
		srv.SetLeader(node)
		return fmt.Sprintf("node %d is now the leader", node)
	}
	return "the commands are: lead N, lead none, status"
}
