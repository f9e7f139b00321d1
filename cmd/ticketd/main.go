// Command ticketd is a Ticketing server for trying out and testing clients over TCP. It runs one node per listen
// address in a single process, with node 0 as the leader. Nothing is persisted: a restart loses all locks and reuses
// fencing tokens.
//
//	ticketd --listen 127.0.0.1:7001,127.0.0.1:7002 --credential-file FILE
//
// The flags --tls-cert and --tls-key enable TLS. Each rejected connection is logged to standard output. Commands are
// read from standard input, one per line:
//
//	lead N     make node N the leader
//	lead none  leave the server without a leader
//	status     print the leader and the counters
//
// The exit status is 0 after SIGINT or SIGTERM, and 2 if an argument or file is invalid or an address is in use.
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
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/alecthomas/kong"

	"ticketing/client/clienttest"
	"ticketing/client/wire"
)

type cli struct {
	Listen         []string      `default:"127.0.0.1:7001" help:"Addresses to listen on, one per node."`
	Advertise      []string      `help:"Addresses that clients use, if different from --listen."`
	CredentialFile string        `help:"File whose first line is the credential. Overrides TICKETD_CREDENTIAL."`
	TLSCert        string        `name:"tls-cert" help:"Serve TLS with this certificate (PEM)."`
	TLSKey         string        `name:"tls-key" help:"Private key for --tls-cert (PEM)."`
	LeaseMax       time.Duration `default:"1m" help:"Cap leases at this duration."`
	Violate        string        `enum:",double-grant,early-expiry" default:"" help:"Bug to inject every 20 grants."`
}

func main() {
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
		kong.Description("An in-memory Ticketing server for trying out and testing clients."))
	if _, err := parser.Parse(args); err != nil || helped {
		return err
	}

	credential, err := c.check()
	if err != nil {
		return err
	}
	listeners, err := c.listen()
	if err != nil {
		return err
	}

	ctx, stop := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM)
	defer stop()

	out := newPrinter(ctx, stdout)
	srv := clienttest.New(clienttest.Options{
		Listeners:  listeners,
		Addrs:      c.Advertise,
		Credential: credential,
		LeaseMax:   c.LeaseMax,
		Violation:  clienttest.Violation(c.Violate),
		Refused:    func(client net.Addr, why string) { out.print("refused %v: %s", client, why) },
	})
	defer srv.Close()

	out.print("for tests only: all locks are in memory")
	for i, l := range listeners {
		out.print("node %d listens on %s", i, l.Addr())
	}
	go serveCommands(srv, stdin, out)
	<-ctx.Done()
	return nil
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

// serveCommands executes the lines of stdin until it ends.
func serveCommands(srv *clienttest.Server, stdin io.Reader, out printer) {
	in := bufio.NewReaderSize(stdin, 64<<10)
	for {
		line, more, err := in.ReadLine()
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

// check validates the flags and returns the credential.
func (c *cli) check() (credential string, err error) {
	if len(c.Advertise) != 0 && len(c.Advertise) != len(c.Listen) {
		return "", fmt.Errorf("--advertise: %d addresses for %d nodes", len(c.Advertise), len(c.Listen))
	}
	for _, a := range c.Advertise {
		if err := wire.CheckAddr(a); err != nil {
			return "", fmt.Errorf("--advertise: %w", err)
		}
	}
	if limit := wire.MaxLease * time.Millisecond; c.LeaseMax < time.Millisecond || c.LeaseMax > limit {
		return "", fmt.Errorf("--lease-max: %v is not in 1ms..%v", c.LeaseMax, limit)
	}
	return c.credential()
}

// credential reads the credential from the file or the environment. There is no flag for the value itself, because
// command lines are visible to all users of a machine.
func (c *cli) credential() (string, error) {
	from := "TICKETD_CREDENTIAL"
	text := os.Getenv("TICKETD_CREDENTIAL")
	if c.CredentialFile != "" {
		f, err := os.Open(c.CredentialFile)
		if err != nil {
			return "", fmt.Errorf("--credential-file: %w", err)
		}
		defer f.Close()
		in := bufio.NewScanner(io.LimitReader(f, 4096)) // more than any valid credential
		in.Scan()
		from = "--credential-file"
		text = in.Text()
	}

	if err := wire.CheckCredential(text); err != nil {
		return "", fmt.Errorf("%s: %w", from, err)
	}
	return text, nil
}

// listen opens one listener per node. On error it leaves none open.
func (c *cli) listen() ([]net.Listener, error) {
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
		return "no node leads"
	case len(words) == 2 && words[0] == "lead":
		node, err := strconv.Atoi(words[1])
		if err != nil || node < 0 || node >= len(srv.Addrs) {
			return "no node " + strconv.Quote(words[1])
		}
		srv.SetLeader(node)
		return fmt.Sprintf("node %d leads", node)
	}
	return "the commands are: lead N, lead none, status"
}
