// Package lines formats and parses the line protocol between ticketsim and a driver, a program that forwards calls to a
// client library. The driver reads the lines marked > from stdin and writes the lines marked < to stdout:
//
//	< ready wire=0.3|0.4 [TRAIT]...   must be the first line; see ParseReady
//	> new SECRET ADDR...              create the client (sent once); "-" means an empty secret
//	> acquire OP KEY WAIT LEASE       WAIT and LEASE are in whole seconds
//	> release OP ACQUIRE-OP           release the grant returned by ACQUIRE-OP
//	> cancel OP                       requires the cancel trait; the call may have already returned
//	< ret OP OUTCOME [TEXT]           once for each acquire and release, in any order
//	< ret OP granted TOKEN [MS]       MS is the grant's remaining validity in milliseconds, as the client reports it
//
// OP is a decimal call number that is never reused. Calls run concurrently. The driver exits when stdin reaches EOF.
//
// OUTCOME is either "crashed" or the name of a [trace.Outcome]. It may be followed by a colon and a [trace.Cause], as
// in "failed:cancelled". The name "timed-out" maps to [trace.Expired], because the timeout may come from the client's
// own timer rather than from the server.
//
// All other lines on stdout, and everything on stderr, go to the client's log.
//
// Lines are passed without their newline. Secrets, addresses and keys must not contain white space.
package lines

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"ticketing/model/trace"
)

// New returns the line that creates the client.
func New(secret string, addrs []string) string {
	return "new " + cmp.Or(secret, "-") + " " + strings.Join(addrs, " ")
}

// Acquire returns the line that requests a lock. It rounds wait and lease up to whole seconds.
func Acquire(op uint64, key string, wait, lease time.Duration) string {
	return fmt.Sprintf("acquire %d %s %d %d", op, key, seconds(wait), seconds(lease))
}

func seconds(d time.Duration) int64 { return int64((d + time.Second - 1) / time.Second) }

// Release returns the line that releases the grant of an earlier acquire.
func Release(op, acquire uint64) string { return fmt.Sprintf("release %d %d", op, acquire) }

// Cancel returns the line that cancels a call.
func Cancel(op uint64) string { return fmt.Sprintf("cancel %d", op) }

// IsProtocol reports whether a line from a driver's stdout is a protocol message rather than log output, that is,
// whether its first word is "ready" or "ret".
func IsProtocol(line string) bool {
	for word := range strings.FieldsSeq(line) {
		return word == "ready" || word == "ret"
	}
	return false
}

// The outcomes a driver can report. The protocol uses the names returned by their String method.
var (
	acquireOutcomes = []trace.Outcome{trace.Granted, trace.Busy, trace.Expired, trace.Refused, trace.Declined}
	releaseOutcomes = []trace.Outcome{trace.Released, trace.NotFound}
	commonOutcomes  = []trace.Outcome{trace.Indeterminate, trace.Failed, trace.Cancelled}
	outcomes        = slices.Concat(acquireOutcomes, releaseOutcomes, commonOutcomes)
)

// causes lists the causes a driver can report. trace.CauseClosed is absent because a driver cannot close its client.
var causes = []trace.Cause{
	trace.CauseFull, trace.CauseCancelled, trace.CauseDeadline, trace.CauseWrongSecret, trace.CauseExpired,
	trace.CauseResent,
}

// crashed is the word a driver prints instead of an outcome when a call crashes; see [Return.Crashed].
const crashed = "crashed"

// A Return is the result of a call.
type Return struct {
	Op      uint64
	Outcome trace.Outcome // the outcome reported by the client's API; zero if Crashed
	Cause   trace.Cause   // the cause reported by the API, if any
	Crashed bool          // the call panicked or threw an exception that is not part of the API
	Token   uint64        // the fencing token, if the outcome is Granted
	Valid   time.Duration // the grant's remaining validity as reported by the client, or 0
	Text    string        // the rest of the line: the token or the API's error name
}

// EndsAcquire reports whether r's outcome is valid for an acquire.
func (r Return) EndsAcquire() bool { return !slices.Contains(releaseOutcomes, r.Outcome) }

// EndsRelease reports whether r's outcome is valid for a release.
func (r Return) EndsRelease() bool { return !slices.Contains(acquireOutcomes, r.Outcome) }

// ParseReturn parses a "ret" line. If the line is malformed, the error quotes it and describes the expected format.
func ParseReturn(line string) (Return, error) {
	r, err := parseReturn(strings.Fields(line))
	if err != nil {
		return Return{}, malformed(line, err)
	}
	return r, nil
}

func parseReturn(words []string) (r Return, err error) {
	if len(words) < 3 || words[0] != "ret" {
		return r, errors.New(`expected "ret OP OUTCOME [TEXT]"`)
	}
	if r.Op, err = strconv.ParseUint(words[1], 10, 64); err != nil {
		return r, errors.New("OP must be a call number")
	}
	outcome, cause, explained := strings.Cut(words[2], ":")
	var ok bool
	if r.Cause, ok = named(causes, cause); explained && !ok {
		return r, fmt.Errorf("the cause after the colon must be one of %v", causes)
	}
	r.Crashed = words[2] == crashed
	if r.Outcome, ok = named(outcomes, outcome); !ok && !r.Crashed {
		return r, fmt.Errorf("OUTCOME must be one of %v, or %s", outcomes, crashed)
	}
	r.Text = strings.Join(words[3:], " ")
	if r.Outcome == trace.Granted {
		err = r.parseGrant()
	}
	return r, err
}

func (r *Return) parseGrant() (err error) {
	token, valid, _ := strings.Cut(r.Text, " ")
	if r.Token, err = strconv.ParseUint(token, 10, 64); err != nil {
		return errors.New("granted must be followed by the token, as an unsigned decimal number")
	}
	millis, err := strconv.ParseUint(cmp.Or(valid, "0"), 10, 40)
	if err != nil {
		return errors.New("the token may be followed only by the grant's remaining validity, in whole milliseconds")
	}
	r.Valid = time.Duration(millis) * time.Millisecond
	return nil
}

func malformed(line string, err error) error {
	return fmt.Errorf("malformed line %.120q: %w", line, err)
}

// named returns the one among values whose String method returns name.
func named[T fmt.Stringer](values []T, name string) (value T, ok bool) {
	for _, v := range values {
		if v.String() == name {
			return v, true
		}
	}
	return value, false
}
