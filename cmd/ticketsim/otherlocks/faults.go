package main

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"ticketing/client/clienttest"
)

// injectFaults is the nemesis. It enables the named network faults, then injects process faults until ctx is done.
func injectFaults(ctx context.Context, names string, s *server, r *relay, callers []*exec.Cmd) error {
	sleep := func(limit time.Duration) {
		select {
		case <-ctx.Done():
		case <-time.After(rand.N(limit)):
		}
	}
	pause := func(p *exec.Cmd) error {
		err := p.Process.Signal(syscall.SIGSTOP)
		sleep(2 * lease)
		return cmp.Or(err, p.Process.Signal(syscall.SIGCONT))
	}

	faults := []func() error{func() error { return nil }}
	for name := range strings.SplitSeq(names, ",") {
		switch name {
		case "none":
		case "network":
			r.network.SetFaults(clienttest.Faults{DelayMax: 5 * time.Millisecond, Split: 200, Reset: 3, HalfOpen: 2})
		case "loss":
			r.loss.Store(true)
		case "pause-server":
			faults = append(faults, func() error { return pause(s.process) })
		case "pause-caller":
			faults = append(faults, func() error { return pause(callers[rand.IntN(len(callers))]) })
		case "restart", "wipe":
			faults = append(faults, func() error {
				s.kill()
				if name == "wipe" {
					os.RemoveAll(s.data)
				}
				return s.start()
			})
		default:
			return fmt.Errorf("-faults: unknown fault %q", name)
		}
	}

	for sleep(4 * lease); ctx.Err() == nil; sleep(4 * lease) {
		if err := faults[rand.IntN(len(faults))](); err != nil {
			return err
		}
	}
	return nil
}

// server is a lock server in a process of its own.
type server struct {
	command    func(data, addr string) *exec.Cmd
	data, addr string
	log        *os.File
	process    *exec.Cmd
}

func (s *server) start() error {
	s.process = s.command(s.data, s.addr)
	s.process.Stdout, s.process.Stderr = s.log, s.log
	return cmp.Or(os.MkdirAll(s.data, 0o755), s.process.Start())
}

func (s *server) kill() {
	s.process.Process.Kill()
	s.process.Wait()
}

// A relay is a TCP proxy that injects faults between the callers and the server. As in a real network, a delayed
// request arrives even if its caller has given up.
type relay struct {
	net.Listener
	server  string // address of the server
	network *clienttest.Network
	loss    atomic.Bool // whether one packet in 20 is lost
}

func newRelay() (*relay, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	free, freeErr := net.Listen("tcp", "127.0.0.1:0") // finds an unused port for the server
	if err := cmp.Or(err, freeErr); err != nil {
		return nil, err
	}
	defer free.Close()
	r := &relay{Listener: l, server: free.Addr().String(), network: clienttest.NewNetwork(clienttest.DialTCP)}
	go func() {
		for callerConn, err := r.Accept(); err == nil; callerConn, err = r.Accept() {
			if serverConn, err := r.network.Dial(context.Background(), r.server); err != nil {
				callerConn.Close()
			} else {
				go r.forward(serverConn, callerConn)
				go r.forward(callerConn, serverConn)
			}
		}
	}()
	return r, nil
}

func (r *relay) forward(to, from net.Conn) {
	defer time.AfterFunc(lease/2, func() { to.Close() })
	b := make([]byte, 16<<10)
	for {
		n, err := from.Read(b)
		// TCP retransmits a lost packet after 200 ms, with exponential backoff.
		for backoff := 200 * time.Millisecond; r.loss.Load() && rand.IntN(20) == 0; backoff *= 2 {
			if rand.IntN(2) == 0 {
				from.Close() // the sender abandons the connection
			}
			time.Sleep(backoff)
		}
		if _, writeErr := to.Write(b[:n]); err != nil || writeErr != nil {
			return
		}
	}
}
