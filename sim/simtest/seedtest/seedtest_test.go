package seedtest

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// fatalRecorder records a fatal message instead of ending the test.
type fatalRecorder struct {
	testing.TB
	message string
}

func (r *fatalRecorder) Fatalf(format string, args ...any) { r.message = fmt.Sprintf(format, args...) }

func TestFind(t *testing.T) {
	exceedsSix := func(seed uint64) bool { return seed > 6 }
	require.EqualValues(t, 7, Find(t, 100, "exceeds six", exceedsSix))

	r := &fatalRecorder{TB: t}
	Find(r, 7, "exceeds six", exceedsSix)
	require.Equal(t, "no seed in 0..7 exceeds six", r.message)
}
