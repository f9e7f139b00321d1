package sweep

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestWatchAtTheEnd ends functions at the moment of a look at them.
func TestWatchAtTheEnd(t *testing.T) {
	defer func(every time.Duration) { watchEvery = every }(watchEvery)
	watchEvery = time.Microsecond
	var progress atomic.Uint64
	for range 2000 {
		_, ended := watch(&progress, func() { time.Sleep(time.Microsecond) })
		require.True(t, ended)
	}
}
