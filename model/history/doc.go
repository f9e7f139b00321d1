// Package history reads and validates history files, as text or as JSON lines, and writes them as text.
//
// # What to record
//
// A recorder writes one operation per acquire and per release, with one stamp for the call and one for the return.
// A stamp is a unique position and a time in nanoseconds. Times may have any origin, but must not decrease as positions
// increase. To merge the histories of several machines, sort their stamps by time, number them in that order, and
// declare the maximum clock error as the uncertainty in the header.
//
//   - An operation that is still in flight at the end, or whose caller crashed, is indeterminate. Its return is the
//     moment at which the recorder learned this.
//   - Calls that shared one release request are one operation.
//   - If a grant arrived after its caller had given up, the acquire is indeterminate but carries the token and the
//     lease. Its return is the moment at which the reply was read.
//   - The client releases such a late grant on its own. Mark that release "lane", or put "lane unrecorded" in the
//     header if the recorder cannot see it.
//   - If a reply is known to be forged, add a taint line with its token, or with 0 if it has none.
//   - If the history has every acquire of its keys, and the service times an acquire out only while the key is held,
//     end the header with "timeouts checked" (in JSON, "timeouts":"checked").
//
// # Other lock services
//
// A history can come from any service that grants exclusive locks. Use "lane recorded" in the header. Add
// "tokens by-key" if tokens increase only within a key, like the revisions of etcd's locks. Add "tokens unordered" if
// they are opaque strings, like the random values of Redis locks, or if there are none.
//
// A release or renewal without a token refers to its process's latest grant on that key, so a process must make one
// call at a time per key. Give a process a new number after an indeterminate acquire. Otherwise its later releases
// are ambiguous and count as indeterminate. A release or renewal of an opaque token that no acquire returned is not
// checked, because its grant may predate the recording.
//
// A lease is "none" if the lock is held until it is released, and "unknown" if it may expire at any time. A renewal
// restarts the lease at some instant between its call and its return, and never shortens it. A renewal that returns
// not-found shows that the grant had ended. Automatic renewals need not be recorded.
//
// # The text format
//
// The first line is the header:
//
//	ticketing-history 1 drift 200 uncertainty 0 lane recorded
//
// This declares version 1 of the format, a clock drift of at most 200 parts per million, stamps that are off by at
// most 0 ns, and that lane releases are recorded. The remaining lines have these forms, in any order:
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
// Other services may also need these forms, where "-" stands for a missing token or return:
//
//	ticketing-history 1 drift 200 uncertainty 0 lane recorded tokens unordered
//	acquire c3 printer 5@1000 9@2000 wait 0 granted kQ8x== lease 3000
//	acquire c4 printer 5@1000 9@2000 wait 0 granted - lease none
//	acquire c5 printer 5@1000 - wait 0 indeterminate
//	renew c3 printer 10@2000 12@3000 token kQ8x== lease 3000 renewed
//	release c4 printer 10@2000 12@3000 token - tries 1 released
//
// c3 is the process that called. 5@1000 is position 5 at 1,000 ns: first the call, then the return. Wait and lease are
// milliseconds. An acquire is granted, timed-out, busy, not-sent or indeterminate; a release is released, not-found,
// not-sent or indeterminate; a renew is renewed, not-found, not-sent or indeterminate. Tries counts how often the
// request was at least partly written: 0 means not-sent, and 2 or more that it may have been resent. A key has 1 to 200
// bytes of UTF-8 without a space, CR or LF. Key lines are optional; they only fix the order of the keys.
//
// # The JSON lines format
//
// Each line is one object with the same information. Unknown fields are errors. A field that is 0 or false may be
// omitted. Where the text format has "-", omit the field or write null.
//
//	{"ticketing-history":1,"drift_ppm":200,"uncertainty_nanos":0,"lane_recorded":true}
//	{"key":"k"}
//	{"key":"k","op":"acquire","outcome":"granted","client":3,"call":[5,1000],"return":[9,2000],"token":7,"lease":3000}
//	{"key":"k","op":"release","outcome":"released","tries":1,"client":3,"call":[10,2000],"return":[12,3000],"token":7}
//	{"key":"k","taint":8}
//	{"ticketing-history":1,"drift_ppm":200,"lane_recorded":true,"tokens":"unordered"}
//	{"key":"k","op":"acquire","outcome":"granted","client":3,"call":[5,0],"return":[9,0],"token":"kQ8","lease":"none"}
//	{"key":"k","op":"acquire","outcome":"indeterminate","client":4,"call":[11,2500]}
//
// In both formats a line ends with a newline and has at most 4,096 bytes. Empty lines and lines that start with '#'
// are ignored.
package history
