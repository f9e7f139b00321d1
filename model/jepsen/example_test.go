package jepsen_test

import (
	"fmt"
	"log"
	"strings"

	"ticketing/model/history"
	"ticketing/model/jepsen"
)

func ExampleRead() {
	f, err := jepsen.Read(strings.NewReader(`
{:type :invoke, :f :acquire, :process 3, :time 1000000000}
{:type :ok, :f :acquire, :process 3, :time 2500000000}`), jepsen.Options{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(history.Describe(f.History, 0))
	// Output: line 3: process 3 calls acquire of lock (unnamed), at 1.000000 s; at 2.500000 s it returns :ok
}
