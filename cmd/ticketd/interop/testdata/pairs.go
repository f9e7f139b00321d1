// Pairs runs the BenchmarkPairs workload with our client and prints the elapsed time in nanoseconds. Keep it in sync
// with pairs.rs.
//
//	pairs ADDR CALLERS KEYS ROUNDS
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"sync"
	"time"

	"ticketing/client"
)

func main() {
	callers := number(2)
	keys := number(3)
	rounds := number(4)
	c, err := client.New(client.Options{Addrs: os.Args[1:2]})
	if err != nil {
		log.Fatal(err)
	}
	pair(c, "warm-up")

	began := time.Now()
	var wg sync.WaitGroup
	for caller := range callers {
		key := fmt.Sprint("key-", caller%keys)
		wg.Go(func() {
			for range rounds {
				pair(c, key)
			}
		})
	}
	wg.Wait()
	fmt.Println(time.Since(began).Nanoseconds())
}

func pair(c *client.Client, key string) {
	ctx := context.Background()
	grant, ok, err := c.Acquire(ctx, key, client.AcquireOptions{Wait: 30 * time.Second, Lease: 30 * time.Second})
	if !ok {
		log.Fatalln("not granted:", err)
	}
	if ending, err := grant.Release(ctx); ending != client.Released {
		log.Fatalln("not released:", ending, err)
	}
}

func number(arg int) int {
	n, err := strconv.Atoi(os.Args[arg])
	if err != nil {
		log.Fatal(err)
	}
	return n
}
