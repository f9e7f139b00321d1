package abi

import (
	"time"

	"ticketing/client/demux"
)

// FullRetries returns how many tries the guest named full gives a client.Retry in a run with the given options, and the
// longest pause between two of them. The simulator sees all tries as one call, so the host adds that pause to the
// guest's slack.
//
// A long slack leaves the contract little to judge, so most runs have a single short pause. Only those with the
// smallest tables, in which acquires are refused most often, use up the default of ten tries.
func FullRetries(tuning *demux.Options) (tries int, longestPause time.Duration) {
	if 1 <= tuning.MaxAcquires && tuning.MaxAcquires <= 2 {
		return 10, 1500 * time.Millisecond
	}
	return 2, 30 * time.Millisecond
}
