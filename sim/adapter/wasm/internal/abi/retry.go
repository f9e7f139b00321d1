package abi

import (
	"time"

	"ticketing/client/demux"
)

// FullRetries returns the retry limits of the "full" guest: the maximum number of attempts and the longest pause
// between them.
//
// The simulator sees all attempts as a single call, so pauses make the client look slow. To compensate, the host adds
// the longest pause to the client's slack. That weakens the timing checks, so most runs allow just one quick retry.
//
// Runs with a very small MaxAcquires need retries most often, so they get the default of ten attempts.
func FullRetries(tuning *demux.Options) (attempts int, longestPause time.Duration) {
	if 1 <= tuning.MaxAcquires && tuning.MaxAcquires <= 2 {
		return 10, 1500 * time.Millisecond
	}
	return 2, 30 * time.Millisecond
}
