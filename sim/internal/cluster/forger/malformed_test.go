package forger

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/wire"
)

func TestOddFrames(t *testing.T) {
	for i, m := range oddFrames {
		frame := wire.Append(nil, &m)
		n, err := wire.ParseReply(frame, &m)
		if i < len(invalidFrames) {
			require.Error(t, err, "%q", frame)
		} else {
			require.Len(t, frame, n, "%q", frame)
		}
	}
}
