package jepsen_test

import (
	"fmt"
	"log"
	"strings"

	"ticketing/model/history"
	"ticketing/model/jepsen"
)

func ExampleRead() {
	h, err := jepsen.Read(strings.NewReader(`
{:type :invoke, :f :acquire, :process 3, :time 100}
{:type :ok, :f :acquire, :process 3, :time 250}`))
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(history.Describe(h, 0))
	// Output: line 3: acquire c3 lock 1@100 2@250 wait 0 granted - lease none
}
