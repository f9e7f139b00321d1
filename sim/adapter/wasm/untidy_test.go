package wasm

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
)

// logOf starts c, delivers the inputs, and returns the acquire's output. It injects f at the first opportunity.
func logOf(t *testing.T, c adapter.Client, f fault.Fault, inputs ...adapter.Input) []string {
	maybeInject := func(asked fault.Fault, _ trace.ConnID) (bool, trace.Time) {
		if asked != f {
			return false, 0
		}
		f = fault.None
		if asked == fault.BlockedClose {
			return true, time.Second
		}
		return true, 0
	}
	require.NoError(t, c.Start(0, &adapter.Setup{
		Addrs: []string{"a:1"}, Source: &choice.Replay{}, MaybeInject: maybeInject,
	}))
	for _, in := range inputs {
		_, err := c.Step(time.Second, &in)
		require.NoError(t, err)
	}
	return c.(adapter.Logger).TakeLog()[2:] // after "booting" and "doing"
}

func TestTransportFaults(t *testing.T) {
	c := newFaulty(t)
	call := adapter.Input{Kind: adapter.Acquire, Op: 1, Key: "transport"}
	opened := adapter.Input{Kind: adapter.Opened, Conn: 1}
	received := adapter.Input{Kind: adapter.Received, Conn: 1, Data: []byte("hi"), Last: true}
	ended := adapter.Input{Kind: adapter.Ended, Conn: 1}

	const dialed, data, eof, closed = "dial: <nil>", `read: 2 "hi.." <nil>`, `read: 0 "...." EOF`, "close: <nil>"
	for f, want := range map[fault.Fault][]string{
		fault.None:        {dialed, data, eof, closed},
		fault.EmptyRead:   {dialed, `read: 0 "...." <nil>`, data, eof, closed},
		fault.ScratchRead: {dialed, `read: 2 "hi\xdb\xdb" <nil>`, eof, closed},
		fault.DataWithEnd: {dialed, `read: 2 "hi.." EOF`, closed},
		fault.CloseError:  {dialed, data, eof, "close: close tcp a:1: I/O error"},
	} {
		require.Equal(t, want, logOf(t, c, f, call, opened, received, ended), f)
	}

	require.Equal(t, []string{dialed, data, eof}, logOf(t, c, fault.BlockedClose, call, opened, received, ended))
	_, err := c.Step(c.Deadline(), &adapter.Input{Kind: adapter.Tick})
	require.NoError(t, err)
	require.Equal(t, []string{closed}, c.(adapter.Logger).TakeLog())

	ended.Failed = true
	require.Equal(t, []string{"dial: io: read/write on closed pipe"}, logOf(t, c, fault.OddError, call, ended))

	cancel := adapter.Input{Kind: adapter.Cancel, Op: 1}
	require.Equal(t, []string{dialed, `read: 0 "...." read tcp a:1: Connection reset by peer`, closed},
		logOf(t, c, fault.LateDial, call, cancel, ended))
}

func TestDoneContext(t *testing.T) {
	c := newFaulty(t)
	call := adapter.Input{Kind: adapter.Acquire, Op: 1, Key: "context", Cancelled: true}
	require.Equal(t, []string{"context canceled"}, logOf(t, c, fault.None, call))
	call.Deadline = time.Millisecond
	require.Equal(t, []string{"context deadline exceeded"}, logOf(t, c, fault.None, call))

	// The deadline lies before the start of a client whose clock has not moved yet.
	_, err := perform(t, c, 1, "nothing")
	require.NoError(t, err)
	call.Op, call.Deadline = 2, time.Hour-time.Second
	_, err = c.Step(time.Hour, &call)
	require.NoError(t, err)
	require.Contains(t, c.(adapter.Logger).TakeLog(), "context deadline exceeded")
}

func TestLeaksDuringARun(t *testing.T) {
	const rests, callsPerRest = 5, 100
	c := newFaulty(t)
	for _, test := range []struct{ key, site, note string }{
		{"nothing", "", ""},
		{"linger", "", ""},
		{"goroutine", "goroutines", "at main.act.func"},
		{"keep", "", ""}, // Memory is not measured.
		{"socket", "sockets", "the oldest is connection 1"},
	} {
		t.Run(test.key, func(t *testing.T) {
			require.NoError(t, c.Start(0, &adapter.Setup{Addrs: []string{"a:1"}, Source: &choice.Replay{}}))
			var now trace.Time
			var err error
			step := func(in adapter.Input) (effects []adapter.Effect) {
				if err == nil {
					effects, err = c.Step(now, &in)
				}
				return slices.Clone(effects)
			}

			for range rests {
				for range callsPerRest {
					effects := step(adapter.Input{Kind: adapter.Acquire, Op: 1, Key: test.key})
					if len(effects) > 0 && effects[0].Kind == adapter.Dial {
						step(adapter.Input{Kind: adapter.Opened, Conn: effects[0].Conn})
						step(adapter.Input{Kind: adapter.Ended, Conn: effects[0].Conn})
					}
					step(adapter.Input{Kind: adapter.Release, Op: 2, Grant: 1})
				}
				now += time.Minute
				step(adapter.Input{Kind: adapter.Tick, Idle: true})
			}

			if test.site == "" {
				require.NoError(t, err)
				return
			}
			var f *trace.Failure
			require.ErrorAs(t, err, &f)
			require.Equal(t, adapter.PropertyLeak, f.Property)
			require.Equal(t, test.site, f.Site)
			require.Contains(t, withStacks(c, f), test.note)
		})
	}
}
