package spec

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client"
	"ticketing/client/demux"
)

func TestOptionsAreCanonical(t *testing.T) {
	for list, want := range map[string]string{
		"others=default, grace = 3000ms,MaxAcquires=64": "MaxAcquires=64,Grace=3s,others=default",
		"Backoff.Own=1ns..1h,MaxHeld=0,Grace=default":   "MaxHeld=default,Grace=default,Backoff.Own=1ns..1h0m0s",
	} {
		s, err := Spec{Options: list}.Canonical()
		require.NoError(t, err)
		require.Equal(t, want, s.Options)
	}
}

func TestInvalidOptions(t *testing.T) {
	for list, want := range map[string]string{
		"Graze=3s":             `"Graze=3s" is neither an option nor others=default`,
		"Secret=x":             "neither an option",
		"others=0":             "neither an option",
		"Grace=1s,":            "neither an option",
		"Grace":                `Grace is "", not a duration from 1ms to 1h`,
		"Grace=3":              "not a duration",
		"Grace=-1s":            "not a duration",
		"Grace=1s,grace=2s":    "Grace is given twice",
		"MaxHeld=1.5":          `MaxHeld is "1.5", not a valid int`,
		"MaxHeld=null":         "not a valid int",
		"MaxWrite=100":         "MaxWrite is 100, not in 256..16777216",
		"Backoff.Lost=1s":      "not a range",
		"Backoff.Lost=2s..1s":  "Backoff.Lost is 2s to 1s",
		"DialTimeoutMax=500ms": "DialTimeoutMax is 500ms, not between DialTimeout (2s) and 1h",
	} {
		_, err := ParseOptions(list)
		require.ErrorContains(t, err, want, list)
	}
}

// A new field of demux.Options must have a type that a list can express, or be a part of the identity.
func TestEveryOptionCanBeSet(t *testing.T) {
	defaults := ListOptions(demux.Options{})
	parsed, err := ParseOptions(strings.Join(defaults, ","))
	require.NoError(t, err)
	want, _ := demux.Options{}.WithDefaults()
	require.Equal(t, want, parsed.Values)
}

// The full client would refuse a value that only the core accepts, and the sweep would blame the client.
func TestOptionsAgreeWithTheClient(t *testing.T) {
	checked := 0
	for _, o := range options {
		for _, value := range []time.Duration{-1, 1, time.Millisecond, 1 << 20, 1<<20 + 1, time.Hour, time.Hour + 1} {
			public, core := client.Options{Addrs: []string{"node:1"}}, demux.Options{}
			field := reflect.ValueOf(&public).Elem().FieldByName(o.name)
			if !field.IsValid() || field.OverflowInt(int64(value)) {
				continue
			}
			field.SetInt(int64(value))
			o.in(&core).SetInt(int64(value))

			c, want := client.New(public)
			if want == nil {
				require.NoError(t, c.Close(t.Context()))
			}
			_, got := ParseOptions(o.item(&core))
			require.Equal(t, want == nil, got == nil, "%s: %v, but the client says %v", o.item(&core), got, want)
			checked++
		}
	}
	require.Positive(t, checked)
}

func TestApply(t *testing.T) {
	const s = time.Second
	drawn := demux.Options{Jitter: 7, MaxHeld: 2, Grace: s, DialTimeout: s, DialTimeoutMax: 3 * s}
	for list, want := range map[string]demux.Options{
		"Grace=2s,MaxHeld=default": {Jitter: 7, Grace: 2 * s, DialTimeout: s, DialTimeoutMax: 3 * s},
		"Grace=2s,others=default":  {Jitter: 7, Grace: 2 * s},
		"DialTimeout=5s":           {Jitter: 7, MaxHeld: 2, Grace: s, DialTimeout: 5 * s},
	} {
		parsed, err := ParseOptions(list)
		require.NoError(t, err)
		got := drawn
		parsed.Apply(&got)
		require.Equal(t, want, got, list)
	}
}
