package history_test

import (
	"fmt"
	"strings"

	"ticketing/model/history"
)

// A history of one lock in the text format.
func ExampleRead() {
	h, err := history.Read(strings.NewReader(`ticketing-history 1 drift 200 lane recorded
# Client 3 gets token 7 and releases it. Client 4 times out.
acquire c3 printer 1@1000 2@2000 wait 100 granted 7 lease 3000
acquire c4 printer 3@2500 4@3000 wait 0 timed-out
release c3 printer 5@4000 6@5000 token 7 tries 1 released
`))
	fmt.Println(err, h.Keys, len(h.Ops), h.Ops[0].Outcome)
	// Output: <nil> [printer] 3 granted
}
