package checker_test

import (
	"fmt"
	"log"
	"strings"

	"ticketing/checker"
	"ticketing/model/history"
)

// Client 2 is granted a lock that client 1 has not yet released.
func ExampleCheck() {
	h, err := history.Read(strings.NewReader(`ticketing-history 1 drift 0 uncertainty 0 lane recorded
acquire c1 printer 1@100 2@200 wait 0 granted 7 lease 3000
acquire c2 printer 3@300 4@400 wait 0 granted 8 lease 3000
release c1 printer 5@500 6@600 token 7 tries 1 released
`))
	if err != nil {
		log.Fatal(err)
	}

	r := checker.Check(h)
	fmt.Println(r.Verdict, r.Property, r.Witness)
	fmt.Println(strings.Join(r.Evidence, "\n"))
	// Output:
	// violation overlap [1 0]
	// line 3: acquire c2 printer 3@300 4@400 wait 0 granted 8 lease 3000
	// line 2: acquire c1 printer 1@100 2@200 wait 0 granted 7 lease 3000
	// line 4: release c1 printer 5@500 6@600 token 7 tries 1 released
	// token 7 held the lock until 500 ns or later, because of its release
}
