// Package lines prints and parses the protocol between ticketsim and a driver, which is a program that passes calls on
// to a client library. The driver reads the lines marked > on stdin and writes those marked < to stdout:
//
//	< ready wire=0.3|0.4 [TRAIT]...   once, first; see ParseReady
//	> new SECRET ADDR...              once: create the client; "-" is the empty secret
//	> acquire OP KEY WAIT LEASE       times are whole seconds
//	> release OP ACQUIRE-OP           release what that acquire was granted
//	> cancel OP                       only with the trait cancel; the call may have returned already
//	< ret OP OUTCOME [TEXT]           once for each acquire and release, in any order
//	< ret OP granted TOKEN [MS]       MS is for how many more milliseconds the client says that the grant is valid
//
// An OP is a decimal number that is never reused. Calls run concurrently. The driver exits at the end of its input.
// The outcomes are those of package trace, and "crashed". "timed-out" stands for [trace.Expired], because it may come
// from the client's own timer. An outcome may be followed by a colon and a [trace.Cause], as in "failed:cancelled".
//
// Any other line on stdout belongs to the client's log, like those on stderr.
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

// IsProtocol reports whether a line of a driver's stdout is meant for the simulator, and not for the log: its first
// word is "ready" or "ret".
func IsProtocol(line string) bool {
	for word := range strings.FieldsSeq(line) {
		return word == "ready" || word == "ret"
	}
	return false
}

// The outcomes that a driver can report. In a line, each has the name that its String method returns.
var (
	ofAcquire = []trace.Outcome{trace.Granted, trace.Busy, trace.Expired, trace.Refused, trace.Declined}
	ofRelease = []trace.Outcome{trace.Released, trace.NotFound}
	ofAnyCall = []trace.Outcome{trace.Indeterminate, trace.Failed, trace.Cancelled}
	outcomes  = slices.Concat(ofAcquire, ofRelease, ofAnyCall)
)

// causes lists those that a driver can report. It cannot close its client.
var causes = []trace.Cause{
	trace.CauseFull, trace.CauseCancelled, trace.CauseDeadline, trace.CauseRefused, trace.CauseExpired,
	trace.CauseResent,
}

// crashed stands in place of an outcome; see [Return.Crashed].
const crashed = "crashed"

// A Return is the end of a call.
type Return struct {
	Op      uint64
	Outcome trace.Outcome // what the client's API claims about the lock; none if Crashed
	Cause   trace.Cause   // how the API explains the outcome, if it does
	Crashed bool          // the call ended with a panic, or an exception that is not part of the API
	Token   uint64        // the fencing token, if the outcome is Granted
	Valid   time.Duration // for how much longer the client says that the grant is valid, or 0
	Text    string        // the rest of the line: the token, or the API's name of the error
}

// EndsAcquire reports whether an acquire can have the outcome of r.
func (r Return) EndsAcquire() bool { return !slices.Contains(ofRelease, r.Outcome) }

// EndsRelease reports whether a release can have the outcome of r.
func (r Return) EndsRelease() bool { return !slices.Contains(ofAcquire, r.Outcome) }

// ParseReturn parses a "ret" line. An error quotes the line and says what was expected.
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
		return r, errors.New("OP must be the number of a call")
	}
	outcome, cause, explained := strings.Cut(words[2], ":")
	if explained {
		i := slices.IndexFunc(causes, func(c trace.Cause) bool { return c.String() == cause })
		if i < 0 {
			return r, fmt.Errorf("the cause after the colon must be one of %v", causes)
		}
		r.Cause = causes[i]
	}
	switch i := slices.IndexFunc(outcomes, func(o trace.Outcome) bool { return o.String() == outcome }); {
	case i >= 0:
		r.Outcome = outcomes[i]
	case words[2] == crashed:
		r.Crashed = true
	default:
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
		return errors.New("only the whole milliseconds for which the grant is valid may follow the token")
	}
	r.Valid = time.Duration(millis) * time.Millisecond
	return nil
}

func malformed(line string, err error) error {
	return fmt.Errorf("malformed line %.120q: %w", line, err)
}
