// Package history reads, writes and validates histories of Ticketing. "ticketsim run --history" and
// "ticketsim live --out" write such files, and "ticketsim check" reads them.
//
// # The format
//
// The first line is the header:
//
//	ticketing-history 1 drift 200 lane recorded timeouts checked
//
// This declares version 1 of the format, and the fields of [model.Header]: the clocks drift by at most 200 parts per
// million, lane releases are "recorded" and not "unrecorded", and timeouts are checked. The last two words are
// optional. The remaining lines have these forms, in any order:
//
//	key printer
//	acquire c3 printer 5@1000 9@2000 wait 100 granted 7 lease 3000
//	acquire c3 printer 5@1000 9@2000 wait 100 timed-out
//	acquire c3 printer 5@1000 9@2000 wait 100 indeterminate
//	acquire c3 printer 5@1000 9@2000 wait 100 indeterminate 7 lease 3000
//	release c3 printer 10@2000 12@3000 token 7 tries 1 released
//	release c3 printer 10@2000 12@3000 token 7 tries 2 lane not-found
//	taint printer 8
//
// c3 is the client that called. 5@1000 is position 5 at 1,000 ns: first the call, then the return. Wait and lease are
// milliseconds. An acquire is granted, timed-out, busy, not-sent or indeterminate; a release is released, not-found,
// not-sent or indeterminate. Tries counts how often the request was at least partly written: 0 means not-sent, and 2 or
// more that it may have been resent. A key has 1 to 200 bytes of UTF-8 without a space, CR or LF. Key lines are
// optional; they only fix the order of the keys.
//
// A line ends with a newline and has at most 4,096 bytes. Empty lines and lines that start with '#' are ignored.
//
// # What a recorder writes
//
// There is one operation per acquire and per release, with one stamp for the call and one for the return. All stamps
// come from one clock. Positions are unique. Times may have any origin, but must not decrease as positions increase.
//
//   - An operation that is still in flight at the end, or whose caller crashed, is indeterminate. Its return is the
//     moment at which the recorder learned this.
//   - Calls that shared one release request are one operation.
//   - A grant's lease is the one that its caller requested, or the one that the caller was told if that is longer.
//   - If a grant arrived after its caller had given up, the acquire stays indeterminate, and may carry the token and
//     the lease. Its return is then the moment at which the reply was read.
//   - A caller may hand its token on, so a release from any client counts as the holder's request, unless it is "lane".
//   - A release that the client sends on its own is marked "lane". It can only end a grant that no caller relies on;
//     see [model.History.Outcomes]. If the recorder cannot see such releases, the header says "lane unrecorded".
//   - A reply that is known to be forged gets a taint line with its token, or with 0 if it has none. That exempts every
//     operation with that key and token, and all timeouts on the key.
package history
