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
{:type :invoke, :f :acquire, :process 3, :time 100}
{:type :ok, :f :acquire, :process 3, :time 250}`), jepsen.Options{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(history.Describe(f.History, 0))
	// Output: line 3: acquire c3 lock 1@100 2@250 wait 0 granted g1 lease none
}
