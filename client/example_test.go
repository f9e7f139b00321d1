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
	srv := clienttest.New(clienttest.Options{})
	defer srv.Close()
	ctx := context.Background()
	c, err := client.New(srv.ClientOptions())
	if err != nil {
		panic(err)
	}
	defer c.Close(context.Background())

	var l ledger
	ending, err := c.Do(ctx, "ledger", client.AcquireOptions{Wait: time.Second, Lease: 10 * time.Second},
		func(_ context.Context, g *client.Grant) error { return l.write(g.Token(), "written") })
	switch {
	case err != nil:
		fmt.Println("the lock was not granted, or the function failed:", err)
	case ending == client.Lost, ending == client.Gone:
		fmt.Println("the lease may have expired while the function ran: check any work that was not fenced")
	default:
		fmt.Println(ending)
	}
	// Output:
	// written
	// released
}

func runUntilSignal(ctx context.Context, c *client.Client, work func(context.Context, uint64) error) error {
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, func() { c.Close(context.Background()) }) // ends a waiting acquire safely

	o := client.AcquireOptions{Wait: time.Minute, Lease: time.Minute}
	_, err := c.Do(context.WithoutCancel(ctx), "ledger", o, func(_ context.Context, g *client.Grant) error {
		return work(ctx, g.Token()) // must return within Options.CloseGrace once ctx is done
	})
	return errors.Join(err, c.Close(context.Background())) // do not exit before Close has returned
}

// A program that stops at a signal closes its client instead of cancelling its acquires.
func Example_stopAtSignal() {
	srv := clienttest.New(clienttest.Options{})
	defer srv.Close()
	c, err := client.New(srv.ClientOptions())
	if err != nil {
		panic(err)
	}

	ctx, interrupt := context.WithCancel(context.Background())
	defer interrupt()
	err = runUntilSignal(ctx, c, func(ctx context.Context, token uint64) error {
		interrupt() // stands in for the signal
		<-ctx.Done()
		return nil
	})
	fmt.Println("error:", err)
	fmt.Println("locks held:", srv.Status().Locks)
	// Output:
	// error: <nil>
	// locks held: 0
}
