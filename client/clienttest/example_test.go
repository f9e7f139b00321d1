package clienttest_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ticketing/client"
	"ticketing/client/clienttest"
)

// A caller that retries after ErrIndeterminate gets its lock despite a leader change.
func Example() {
	srv := clienttest.New(clienttest.Options{Nodes: 3})
	defer srv.Close()
	ctx := context.Background()
	c, err := client.New(srv.ClientOptions())
	if err != nil {
		panic(err)
	}
	defer c.Close(ctx)

	srv.SetLeader(1) // the client tries node 0 first and is redirected
	for {
		grant, ok, err := c.Acquire(ctx, "ledger", client.AcquireOptions{Wait: time.Minute, Lease: time.Minute})
		if errors.Is(err, client.ErrIndeterminate) {
			fmt.Println("indeterminate")
			continue
		}
		fmt.Println("granted:", ok, err)
		fmt.Println(grant.Release(ctx))
		break
	}
	fmt.Println("locks that are still held:", srv.Status().Locks)
	// Output:
	// indeterminate
	// granted: true <nil>
	// released <nil>
	// locks that are still held: 0
}
