// Package history reads, writes and validates Ticketing history files. These files are written by "ticketsim run
// --history" and "ticketsim live --out" and read by "ticketsim check".
//
// # File format
//
// The first line is the header:
//
//	ticketing-history 1 drift 200 lane recorded timeouts checked
//
// It gives the format version and the fields of [model.Header]. In this example, clocks drift by at most 200 parts per
// million, lane releases are recorded (the alternative is "unrecorded"), and timeouts are checked. The words "timeouts
// checked" are optional. The remaining lines may appear in any order and take these forms:
//
//	key printer
//	acquire c3 printer 5@1000 9@2000 wait 100 granted 7 lease 3000
//	acquire c3 printer 5@1000 9@2000 wait 100 granted 7 lease 3000 written 400 valid 2999
//	acquire c3 printer 5@1000 9@2000 wait 100 timed-out
//	acquire c3 printer 5@1000 9@2000 wait 100 indeterminate
//	acquire c3 printer 5@1000 9@2000 wait 100 indeterminate 7 lease 3000
//	release c3 printer 10@2000 12@3000 token 7 tries 1 released
//	release c3 printer 10@2000 12@3000 token 7 tries 2 lane not-found
//	taint printer 8
//
// In these lines:
//
//   - c3 is the calling client.
//   - A key is 1 to 200 bytes of UTF-8 with no space, CR or LF. The "key" lines are optional and only set the order of
//     the keys.
//   - The stamp 5@1000 means position 5, at 1,000 ns. The first stamp is the call and the second is the return.
//   - Waits and leases are in milliseconds.
//   - "written" is the time from the call until the request was first written, in nanoseconds. Without it, a lease
//     counts from the call. "valid" is how long the client said that the grant is valid, in milliseconds from that
//     write. Both are optional.
//   - An acquire's outcome is granted, timed-out, busy, not-sent or indeterminate. A release's outcome is released,
//     not-found, not-sent or indeterminate.
//   - "tries" is the number of times the request was at least partly written. It is 0 for not-sent, and 2 or more if
//     the request may have been resent.
//
// Each line must end with a newline, and lines that start with '#' are ignored. Package [ticketing/model/textfile]
// describes the encodings. A file holds at most 2^26 operations and 32 GiB.
//
// # Recording a history
//
// Record one operation for each acquire and release, with a stamp for its call and another for its return. All stamps
// must come from the same clock and have unique positions. Times may have any origin but must not decrease as positions
// increase.
//
//   - An operation is indeterminate if it is still in flight when its caller crashes or recording ends. Its return time
//     is the moment the recorder detects the crash or stops recording.
//   - If the client combines several release calls into one request, they count as one operation.
//   - A grant's lease is the longer of the requested lease and the lease reported to the caller.
//   - If a grant arrives after its caller gave up, the acquire remains indeterminate but may include the token and
//     lease. In that case, its return time is the moment the reply was read.
//   - A release initiated by the client rather than a caller is marked "lane". The model ignores a lane release if a
//     caller still relies on the grant; see [model.History.Outcomes]. If the recorder cannot observe lane releases, the
//     header must say "lane unrecorded".
//   - Any other release is assumed to be on behalf of the lock's holder. This is true even if it comes from a different
//     client, because a holder may share its token.
//   - For each reply known to be forged, add a "taint" line with the reply's token, or 0 if it has none. The checker
//     then ignores the outcome of every operation with that key and token, as well as all timeouts on the key.
package history
