package spec_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim/spec"
)

func TestTimesHaveOneSpelling(t *testing.T) {
	for text, want := range map[string]string{
		"0.04s":          "40ms",
		"40ms..40ms":     "40ms",
		" 20ms .. 0.04s": "20ms..40ms",
		"200µs":          "200us",
		"0..600s":        "0s..10m",
		"60m..90m":       "1h..1h30m",
		"1m0.5s":         "1m0.5s",
	} {
		s, err := spec.Spec{Hold: text}.Canonical()
		require.NoError(t, err)
		require.Equal(t, want, s.Hold)

		again, err := s.Canonical()
		require.NoError(t, err)
		require.Equal(t, s, again)
	}
}

func TestTimesThatCannotBeSimulated(t *testing.T) {
	for s, want := range map[spec.Spec]string{
		{Latency: "40"}:               "not a duration",
		{Latency: "20..40ms"}:         "not a duration",
		{Latency: "20ms.."}:           "not a duration",
		{Latency: "1ms..2ms..3ms"}:    "not a duration",
		{Latency: "40ms..20ms"}:       "must begin with the shorter",
		{Latency: "0"}:                "not within 1us..1m",
		{Latency: "61s"}:              "not within 1us..1m",
		{Latency: "1500ns"}:           "not a multiple of 1us",
		{Lease: "0s..1s"}:             "not within",
		{Lease: "65536s"}:             "not within",
		{Lease: "1500us"}:             "not a multiple of 1ms",
		{Hold: "-1s"}:                 "not within",
		{Hold: "25h"}:                 "not within",
		{Hold: "24h", Ops: 1_000_000}: "over 100 simulated years",
	} {
		_, err := s.Canonical()
		require.ErrorContains(t, err, want, "%+v", s)
	}

	_, err := spec.Spec{Latency: "1us..1m", Lease: "1ms..65535s", Hold: "0s..24h", Ops: 50_000}.Canonical()
	require.NoError(t, err)
}
