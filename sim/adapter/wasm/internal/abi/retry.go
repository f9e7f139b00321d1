package abi

import (
	"time"

	"ticketing/client/demux"
)

// FullRetries returns the number of attempts the "full" guest allows a client.Retry under the given options, and the
// longest pause between attempts. The simulator sees all attempts as a single call, so the host adds this pause to the
// guest's slack.
//
// A large slack weakens the timing checks, so most runs allow only one retry after a short pause. The default of ten
// attempts is used only in runs with the smallest tables, where acquires are rejected most often.
func FullRetries(tuning *demux.Options) (attempts int, longestPause time.Duration) {
	if 1 <= tuning.MaxAcquires && tuning.MaxAcquires <= 2 {
		return 10, 1500 * time.Millisecond
	}
	return 2, 30 * time.Millisecond
}
