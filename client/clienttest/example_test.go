package clienttest_test

import (
	"context"
	"fmt"
	"time"

	"ticketing/client"
	"ticketing/client/clienttest"
)

// In this example, a client follows a redirect to the leader and acquires a lock.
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
	grant, ok, err := c.Acquire(ctx, "ledger", client.AcquireOptions{Wait: time.Minute, Lease: time.Minute})
	fmt.Println("granted:", ok, err)
	fmt.Println(grant.Release(ctx))
	fmt.Println("locks that are still held:", srv.Status().Locks)
	// Output:
	// granted: true <nil>
	// released <nil>
	// locks that are still held: 0
}
