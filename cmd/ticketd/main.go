// Command ticketd is a lock service over TCP, to try and test the Ticketing client with. It runs some nodes in one
// process, and node 0 leads. All locks are in memory: when the process ends they are gone, and tokens start again.
//
//	ticketd --listen 127.0.0.1:7001,127.0.0.1:7002 --credential-file FILE
//
// With --tls-cert and --tls-key the nodes speak TLS. Lines on stdin are commands: "lead N" makes node N the leader,
// "lead none" leaves the service without one, and "status" prints what the service does. The output names each client
// that the service sends away, and why.
//
// The exit status is 0 after SIGINT or SIGTERM, and 2 if an argument or a file is wrong or an address is in use.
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
	Listen         []string      `default:"127.0.0.1:7001" help:"The address of each node."`
	Advertise      []string      `help:"The nodes as clients know them, if that is not --listen."`
	CredentialFile string        `help:"Its first line is the credential; else TICKETD_CREDENTIAL is."`
	TLSCert        string        `name:"tls-cert" help:"The nodes speak TLS with this certificate (PEM)."`
	TLSKey         string        `name:"tls-key" help:"The private key of --tls-cert (PEM)."`
	LeaseMax       time.Duration `default:"1m" help:"Longer leases are shortened to it."`
	Violate        string        `enum:",double-grant,early-expiry" default:"" help:"Break this promise now and then."`
}

func main() {
	if err := run(context.Background(), os.Args[1:], os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "ticketd:", err)
		os.Exit(2)
	}
}

// run runs the service until ctx ends or a signal comes.
func run(ctx context.Context, args []string, stdin io.Reader, stdout io.Writer) error {
	var c cli
	helped := false
	parser := kong.Must(&c, kong.Name("ticketd"), kong.Writers(stdout, stdout), kong.Exit(func(int) { helped = true }),
		kong.Description("A lock service over TCP, for trying and testing. All locks are in memory."))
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
	service := clienttest.New(clienttest.Options{Listeners: listeners, Addrs: c.Advertise, Credential: credential,
		LeaseMax: c.LeaseMax, Violation: clienttest.Violation(c.Violate),
		Refused: func(client net.Addr, why string) { out.print("refused %v: %s", client, why) }})
	defer service.Close()
	out.print("for tests only: all locks are in memory")
	for i, l := range listeners {
		out.print("node %d listens on %s", i, l.Addr())
	}
	go serveCommands(service, stdin, out)
	<-ctx.Done()
	return nil
}

// printer prints lines. If their reader is too slow, it drops them, and the service goes on.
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

func serveCommands(service *clienttest.Server, stdin io.Reader, out printer) {
	in := bufio.NewReaderSize(stdin, 64<<10)
	for {
		line, more, err := in.ReadLine()
		if err != nil {
			return
		}
		if !more {
			out.print("%s", execute(service, string(line)))
			continue
		}
		for more && err == nil {
			_, more, err = in.ReadLine()
		}
		out.print("a line of more than 64 KiB is no command")
	}
}

// check returns the credential, or an error that names the wrong flag.
func (c *cli) check() (credential string, err error) {
	if len(c.Advertise) != 0 && len(c.Advertise) != len(c.Listen) {
		return "", fmt.Errorf("--advertise: %d addresses for %d nodes", len(c.Advertise), len(c.Listen))
	}
	for _, a := range c.Advertise {
		if err := wire.CheckAddr(a); err != nil {
			return "", fmt.Errorf("--advertise: %w", err)
		}
	}
	if most := wire.MaxLease * time.Millisecond; c.LeaseMax < time.Millisecond || c.LeaseMax > most {
		return "", fmt.Errorf("--lease-max: %v is not in 1ms..%v", c.LeaseMax, most)
	}
	return c.credential()
}

// credential reads the credential. It is no argument, because all users of a machine can read those.
func (c *cli) credential() (string, error) {
	from, text := "TICKETD_CREDENTIAL", os.Getenv("TICKETD_CREDENTIAL")
	if c.CredentialFile != "" {
		f, err := os.Open(c.CredentialFile)
		if err != nil {
			return "", fmt.Errorf("--credential-file: %w", err)
		}
		defer f.Close()
		in := bufio.NewScanner(io.LimitReader(f, 4096)) // a credential is shorter
		in.Scan()
		from, text = "--credential-file", in.Text()
	}
	if err := wire.CheckCredential(text); err != nil {
		return "", fmt.Errorf("%s: %w", from, err)
	}
	return text, nil
}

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

func execute(service *clienttest.Server, line string) string {
	words := strings.Fields(line)
	switch {
	case line == "status":
		return fmt.Sprintf("%+v", service.Status())
	case line == "lead none":
		service.SetLeader(-1)
		return "no node leads"
	case len(words) == 2 && words[0] == "lead":
		node, err := strconv.Atoi(words[1])
		if err != nil || node < 0 || node >= len(service.Addrs) {
			return "no node " + strconv.Quote(words[1])
		}
		service.SetLeader(node)
		return fmt.Sprintf("node %d leads", node)
	}
	return "the commands are: lead N, lead none, status"
}
