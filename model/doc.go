// Package model is the vocabulary of a history, its two file formats, and the sequential specification of a lock.
//
// It knows no client, no simulator and no judge. Package checker judges histories.
//
// # What to record
//
// A recorder writes one operation for each acquire and each release, with a stamp for its call and one for its return.
// A stamp is a position, which no other stamp has, and the time of the recorder's clock in nanoseconds. The time may
// count from any moment, and never falls as positions grow. To merge the histories of several machines, sort their
// stamps by time, number them in that order, and declare in the header how wrong their clocks may be.
//
//   - An operation that is still open at the end, or whose caller crashed, is indeterminate. It returns when that
//     became known.
//   - Several calls that shared one release are one operation.
//   - If the reply to an acquire came after its caller had given up, the acquire is indeterminate and has the token and
//     the lease of the reply. It returns when the reply was read.
//   - A release that the client sends by itself for such a token is marked lane. If the recorder does not see those
//     releases, the header says "lane unrecorded".
//   - A token that is known to be forged is tainted on its key.
//
// # Other lock services
//
// A history can come from any service that grants exclusive locks. Its header has "lane recorded", and may say that
// tokens grow "by-key" only, as the revision by which a caller of etcd queues; or that they are "unordered" words, as
// the random value of a lock in Redis. Then they may also be missing.
//
// A release or renewal without a token is about the last grant that its process had got on the key. Such a process
// makes one call at a time on a key. After an acquire without an answer, give it a new number: else it is not known
// which grant it releases later, and those releases count as indeterminate.
//
// A lease may be "none", if the grant is held until it is released, or "unknown", if it may end at any time. A renewed
// lease lasts at least its length from a moment between call and return, and ends no earlier than without the renewal.
// A renewal that is not-found says that the grant had ended. Those that a client makes by itself need not be recorded.
//
// # The text format
//
// The first line is the header:
//
//	ticketing-history 1 drift 200 uncertainty 0 lane recorded
//
// That is version 1 of the format; a service whose clocks drift by at most 200 parts per million; stamps that are wrong
// by at most 0 ns; and recorded lane releases. Every other line has one of these forms, in any order:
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
// For other services there are also these, where "-" is a token or a return that is missing:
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
// not-sent or indeterminate; a renew is renewed, not-found, not-sent or indeterminate. Tries counts the release frames
// of which a byte was accepted: 0 means not-sent, and 2 that the request may have been sent again. A key has 1 to 200
// bytes from '!' to '~'. A key line fixes the order of keys and is needed for nothing else.
//
// # The JSON lines format
//
// The same, one object a line. Fields that are not in this list are errors; a number that is 0 and a false may be left
// out, but not a call or a return. What is "-" in the text format is left out, or null.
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
// In both formats a line ends with a newline and has at most LineMax bytes. Empty lines and lines that start with '#'
// say nothing.
package model
