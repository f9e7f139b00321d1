package child

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/trace"
)

func TestNonBlockingStderrLosesNothing(t *testing.T) {
	p, _ := start(t, configFor(t, "$0 echo"))
	out, err := p.Send(0, "chatter")
	require.NoError(t, err)
	require.Equal(t, 1<<20, len(out.Stderr))
}

func TestLogDoesNotChangeABusyLoop(t *testing.T) {
	firstPause := func(how string) trace.Time {
		p, _ := start(t, configFor(t, "$0 echo"))
		_, err := p.Send(0, "busy "+how+" 1000")
		require.NoError(t, err)
		return p.Deadline()
	}
	require.Equal(t, firstPause("bare"), firstPause("log"))
}
