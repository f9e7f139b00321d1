package sweep

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// A function that returns just as the watchdog polls is not a hang.
func TestWatchRacesWithReturn(t *testing.T) {
	defer func(every time.Duration) { pollInterval = every }(pollInterval)
	pollInterval = time.Microsecond
	var progress atomic.Uint64
	for range 2000 {
		_, ok := watch(&progress, func() { time.Sleep(time.Microsecond) })
		require.True(t, ok)
	}
}
