package demux_test

import (
	"testing"

	"github.com/cockroachdb/datadriven"
	"github.com/stretchr/testify/require"
)

// panicT is a require.TestingT that panics instead of failing the test.
type panicT struct{}

func (panicT) Errorf(string, ...any) {}
func (panicT) FailNow()              { panic("the script fails") }

func TestInvalidScriptsFail(t *testing.T) {
	at := func(instant, input string) *datadriven.TestData {
		return &datadriven.TestData{Cmd: "at", CmdArgs: []datadriven.CmdArg{{Key: instant}}, Input: input}
	}
	run := func(next *datadriven.TestData) {
		s := script{t: panicT{}}
		s.block(at("0s", "new"))
		s.block(next)
	}
	require.NotPanics(t, func() { run(at("1s", "acquire 1")) })
	for _, line := range []string{
		"acquire", "acquire x", "acquire 1 kay=k", "acquire 1 key=k key=l", "acquire 1 wait=3", "sing 1", `recv 1 \q`,
		"new max-locks=1", "new max-held=1s", "new grace=1", "release 1 token=x", "handshake 1",
	} {
		require.Panics(t, func() { run(at("1s", line)) }, line)
	}
	require.Panics(t, func() { run(at("noon", "tick")) })
	require.Panics(t, func() { run(&datadriven.TestData{Cmd: "later"}) })
	require.Panics(t, func() { run(&datadriven.TestData{Cmd: "timer"}) }, "the client has no timer")
}

func TestRepetitions(t *testing.T) {
	long := expand("a {x*30} b {yz*2}")
	require.Equal(t, "a xxxxxxxxxxxxxxxxxxxxxxxxxxxxxx b yzyz", long)
	require.Equal(t, "a {x*30} b yzyz", shorten(long))
}
