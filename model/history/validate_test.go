package history_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model"
	"ticketing/model/history"
)

// TestValidate introduces one defect at a time in a valid history.
func TestValidate(t *testing.T) {
	var v history.Validator
	require.NoError(t, v.Validate(example(t)))
	require.NoError(t, v.Validate(&model.History{}))
	for _, c := range []struct {
		want    string
		corrupt func(h *model.History)
	}{
		{"drift of 1000001 ppm", func(h *model.History) { h.Header.DriftPPM = 1_000_001 }},
		{"key is 0 bytes", func(h *model.History) { h.Keys[1] = "" }},
		{"key contains byte 0x20", func(h *model.History) { h.Keys[1] = "a b" }},
		{`key "a" is listed twice`, func(h *model.History) { h.Keys[0] = "a" }},
		{"operation 0: key index 3 is out of range for 3 keys", func(h *model.History) { h.Ops[0].Key = 3 }},
		{"operation 0: Kind(9) cannot", func(h *model.History) { h.Ops[0].Kind = 9 }},
		{"operation 0: acquire cannot have outcome", func(h *model.History) { h.Ops[0].Outcome = model.Released }},
		{"operation 1: release cannot have outcome busy", func(h *model.History) { h.Ops[1].Outcome = model.Busy }},
		{"operation 0: called at position 2 and returned at 2", func(h *model.History) { h.Ops[0].Call.Seq = 2 }},
		{"operation 0: called at position -1", func(h *model.History) { h.Ops[0].Call.Seq = -1 }},
		{"operation 9: called at position 19", func(h *model.History) { h.Ops[9].Return.Seq = 1 << 36 }},
		{"operation 0: called at -299 ns and returned at -300 ns", func(h *model.History) { h.Ops[0].Call.At = -299 }},
		{"operation 9: called at 1400 ns", func(h *model.History) { h.Ops[9].Return.At = 1<<62 + 1 }},
		{"operation 0: tries and lane are valid only for a release", func(h *model.History) { h.Ops[0].Lane = true }},
		{"operation 0: wait is 2147483648 ms", func(h *model.History) { h.Ops[0].Wait = 1 << 31 }},
		{"operation 0: granted without a token", func(h *model.History) { h.Ops[0].Token = 0 }},
		{"operation 0: granted without a lease", func(h *model.History) { h.Ops[0].Lease = 0 }},
		{"operation 4: timed-out with token 3", func(h *model.History) { h.Ops[4].Token = 3 }},
		{"operation 0: written 101 ns after the call", func(h *model.History) { h.Ops[0].WriteDelay = 101 }},
		{"operation 0: written -1 ns after the call", func(h *model.History) { h.Ops[0].WriteDelay = -1 }},
		{"operation 0: valid for 2147483648 ms", func(h *model.History) { h.Ops[0].Validity = 1 << 31 }},
		{"operation 1: written and valid apply only", func(h *model.History) { h.Ops[1].Validity = 1 }},
		{"operation 4: written and valid apply only", func(h *model.History) { h.Ops[4].WriteDelay = 1 }},
		{"operation 1: released without a token", func(h *model.History) { h.Ops[1].Token = 0 }},
		{"operation 1: wait and lease are valid only for", func(h *model.History) { h.Ops[1].Wait = 1 }},
		{"operation 1: released after 0 tries", func(h *model.History) { h.Ops[1].Attempts = 0 }},
		{"operation 8: not-sent after 1 tries", func(h *model.History) { h.Ops[8].Attempts = 1 }},
		{"operation 2: position 3 is used twice", func(h *model.History) { h.Ops[2].Call = h.Ops[1].Call }},
		{"operation 2: the clock goes back from -200 ns at position 3 to -201 ns at position 4",
			func(h *model.History) { h.Ops[2].Call.At = -201 }},
		{"operation 0: called at position 1 and returned at 9223372036854775807",
			func(h *model.History) { h.Ops[0].Return = model.Never }},
		{"operation 0: wait is 5 ms and lease is 214", func(h *model.History) { h.Ops[0].Lease = 1 << 31 }},
		{"taint for token 18446744073709551615: key index 3", func(h *model.History) { h.Taints[1].Key = 3 }},
	} {
		h := example(t)
		c.corrupt(h)
		require.ErrorContains(t, v.Validate(h), c.want)
	}
	h := example(t)
	h.Ops[2].Line = 14
	h.Ops[2].Call.At = -201
	require.ErrorContains(t, v.Validate(h), "line 14: the clock goes back")
}
