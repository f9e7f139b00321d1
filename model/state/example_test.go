package state_test

import (
	"fmt"

	"ticketing/model/state"
)

func Example() {
	var e state.Encoder
	e.Uint(7)
	e.Bool(true, false, true)
	e.Bytes([]byte("ab"))
	fmt.Println(e.Dst)
	// Output: [7 5 2 97 98]
}

func ExampleResize() {
	s := state.Resize([]int{1, 2, 3}, 1)
	fmt.Println(s, state.Resize(s, 4))
	// Output: [1] [1 2 3 0]
}
