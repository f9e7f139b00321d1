package checker

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model"
)

// TestVisualize draws a history in which two callers hold a lock at once.
func TestVisualize(t *testing.T) {
	at := func(seq int64) model.Stamp { return model.Stamp{Seq: seq, At: seq} }
	acquire := func(call int64, token uint64) model.Op {
		return model.Op{Kind: model.Acquire, Outcome: model.Granted, Call: at(call), Return: at(call + 1), Token: token,
			Lease: 1000}
	}
	h := &model.History{Keys: []string{"a"}, Ops: []model.Op{acquire(1, 1), acquire(3, 2)}}
	var page strings.Builder
	require.NoError(t, New().Visualize(&page, h))
	for _, text := range []string{"granted #1", "granted #2", "held by #1", "witness 1", "witness 2"} {
		require.Contains(t, page.String(), text)
	}
	for _, s := range testCases { // with every kind of lease and token
		if h := s.history(t); len(h.Ops) > 0 && s.text != "" {
			if err := New().Visualize(&page, h); err != nil {
				require.ErrorIs(t, err, ErrNoGrants, s.name)
			}
		}
	}
	require.ErrorIs(t, New().Visualize(&page, &model.History{Keys: []string{"a"}}), ErrNoGrants)
}
