package lines_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/model/trace"
	"ticketing/sim/adapter/process/internal/lines"
)

func Example() {
	fmt.Println(lines.New("", []string{"127.0.0.1:5225"}))
	fmt.Println(lines.Acquire(1, "a", 0, 1500*time.Millisecond))
	r, _ := lines.ParseReturn("ret 1 granted 42 1980")
	fmt.Println(r.Outcome, r.Token, r.Valid)
	fmt.Println(lines.Release(2, r.Op))
	fmt.Println(lines.Cancel(2))
	// Output:
	// new - 127.0.0.1:5225
	// acquire 1 a 0 2
	// granted 42 1.98s
	// release 2 1
	// cancel 2
}

func TestParseReady(t *testing.T) {
	want, err := lines.ParseReady("ready wire=0.4")
	require.NoError(t, err)
	require.NotZero(t, want.Wire)

	want.Cancel, want.ShortestTimeout, want.Lane = true, 1500*time.Millisecond, 8
	got, err := lines.ParseReady("ready cancel shortest-timeout=1500 wire=0.4 lane=8 build=v1\r")
	require.NoError(t, err)
	require.Equal(t, want, got)
}

func TestParseCause(t *testing.T) {
	r, err := lines.ParseReturn("ret 3 not-found:expired LeaseLost")
	require.NoError(t, err)
	require.Equal(t, lines.Return{Op: 3, Outcome: trace.NotFound, Cause: trace.CauseExpired, Text: "LeaseLost"}, r)
}

func TestMalformed(t *testing.T) {
	for line, want := range map[string]string{
		"":                         "expected",
		"ready":                    "expected",
		"hello wire=0.3":           "expected",
		"ready wire=0.5":           "wire: ",
		"ready wire=0.3 fast":      `"fast" is not one of`,
		"ready wire=0.3 cancel=no": "takes no value",
		"ready wire=0.3 slack=5s":  "whole number",
		"ready wire=0.3 slack=-1":  "whole number",
	} {
		_, err := lines.ParseReady(line)
		require.ErrorContains(t, err, want, line)
	}
	for line, want := range map[string]string{
		"":                              "expected",
		"connecting to it":              "expected",
		"ret x busy":                    "OP must",
		"ret 1 ok":                      "OUTCOME must",
		"ret 1 failed:tired":            "the cause after the colon",
		"ret 1 granted":                 "token",
		"ret 1 granted -1":              "token",
		"ret 1 granted 7 2s":            "milliseconds",
		"ret 1 granted 7 9999999999999": "milliseconds",
	} {
		_, err := lines.ParseReturn(line)
		require.ErrorContains(t, err, want, line)
	}
}

func TestIsProtocol(t *testing.T) {
	for line, want := range map[string]bool{"ret 1 ok": true, " ready": true, "": false, "retry 1": false} {
		require.Equal(t, want, lines.IsProtocol(line), line)
	}
}
