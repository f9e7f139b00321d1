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
	h, err := history.Read(strings.NewReader(`ticketing-history 1 drift 0 lane recorded
acquire c1 k 1@1000000000 2@2000000000 wait 0 granted 7 lease 30000
acquire c2 k 3@3000000000 4@4000000000 wait 0 granted 8 lease 30000
release c1 k 5@5000000000 6@6000000000 token 7 tries 1 released
`))
	if err != nil {
		log.Fatal(err)
	}

	r := checker.Check(h)
	fmt.Println(r.Verdict, r.Property, r.Witness)
	fmt.Println(strings.Join(r.Evidence, "\n"))
	// Output:
	// violation overlap [1 0]
	// token 8 was granted by 4.000000 s, but token 7 held the lock until 5.000000 s or later, because of its release
	// line 3: client 2 calls acquire on lock k, at 3.000000 s; at 4.000000 s it returns granted, token 8
	// line 2: client 1 calls acquire on lock k, at 1.000000 s; at 2.000000 s it returns granted, token 7
	// line 4: client 1 calls release on lock k, token 7, at 5.000000 s; at 6.000000 s it returns released
}
