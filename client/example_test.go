package client_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"ticketing/client"
	"ticketing/client/clienttest"
)

// ledger is a resource protected by fencing: it rejects any token lower than the highest it has seen.
type ledger struct{ newest uint64 }

func (l *ledger) write(token uint64, line string) error {
	if token < l.newest {
		return errors.New("ledger: stale token")
	}
	l.newest = token
	fmt.Println(line)
	return nil
}

func Example() {
	srv := clienttest.New(clienttest.Options{}) // stands in for a real service
	defer srv.Close()
	ctx := context.Background()
	c, err := client.New(srv.ClientOptions()) // Addrs, Secret, ...
	if err != nil {
		panic(err)
	}
	defer c.Close(context.Background())

	var l ledger
	g, ok, err := c.Acquire(ctx, "ledger", client.AcquireOptions{Wait: time.Second, Lease: 10 * time.Second})
	switch {
	case ok:
		fmt.Println(l.write(g.Token(), "written"))
		fmt.Println(g.Release(ctx))
	case err == nil:
		fmt.Println("the lock was held for the whole wait")
	case errors.Is(err, client.ErrBusy):
		fmt.Println("the service is full: try again later")
	case errors.Is(err, client.ErrNotSent):
		fmt.Println("nothing happened: it is safe to try again")
	case errors.Is(err, client.ErrIndeterminate):
		fmt.Println("unknown: do not write; a retry may have to wait for a lease to expire")
	}
	// Output:
	// written
	// <nil>
	// released <nil>
}

func ExampleClient_Do() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	srv := clienttest.New(clienttest.Options{})
	defer srv.Close()
	c, err := client.New(srv.ClientOptions())
	if err != nil {
		panic(err)
	}
	defer c.Close(ctx)

	var l ledger
	_, err = c.Do(ctx, "ledger", client.AcquireOptions{Wait: time.Second, Lease: 10 * time.Second},
		func(_ context.Context, g *client.Grant) error { return l.write(g.Token(), "written") })
	fmt.Println("error:", err)
	// Output:
	// written
	// error: <nil>
}
