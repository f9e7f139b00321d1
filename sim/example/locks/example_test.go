package locks_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"ticketing/client/clienttest"
	"ticketing/sim/example/locks"
)

func Example() {
	srv := clienttest.New(clienttest.Options{Nodes: 3})
	defer srv.Close()
	c := locks.New(srv.Addrs, "", srv.Network.Dial)
	defer c.Close()

	ctx := context.Background()
	token, err := c.Acquire(ctx, "printer", time.Second, time.Minute)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("token", token)
	if err := c.Release(ctx, "printer", token); err != nil {
		log.Fatal(err)
	}
	// Output: token 1
}
