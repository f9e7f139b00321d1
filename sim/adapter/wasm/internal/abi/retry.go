package abi

import (
	"time"

	"ticketing/client/demux"
)

// FullRetries returns the retry limits of the "full" guest: the maximum number of attempts and the longest pause
// between them.
//
// The simulator sees all attempts as a single call, so a pause makes the client look slow. The host compensates by
// adding the longest pause to the client's allowed reaction time (its slack). Because this weakens the timing checks,
// most runs allow only one retry after a short pause. The default of ten attempts is used only when MaxAcquires is very
// small, because that is when retries are needed most often.
func FullRetries(tuning *demux.Options) (attempts int, longestPause time.Duration) {
	if 1 <= tuning.MaxAcquires && tuning.MaxAcquires <= 2 {
		return 10, 1500 * time.Millisecond
	}
	return 2, 30 * time.Millisecond
}
