package demux_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/sim/simtest"
)

// story is a dialogue that is being run: a text file of inputs and of the effects that they cause. People read it as
// the client's manual. Nothing happens but what the file says.
//
// A file consists of blocks in the form of package datadriven: what happens, a line of four dashes, what it causes.
// The first line of a block moves the clock, the others are inputs at that instant:
//
//	at <instant>    the clock shows this instant
//	timer           the clock moves to the client's Deadline, which is printed, and ticks
//
//	new [addrs=a:1,b:1] [prefix=p] [<option>=<value>]...     once, first; options in lower case with dashes
//	acquire <op> [key=k] [wait=1s] [lease=5s] [deadline=<instant>]
//	release <op> [key=k] token=<token>
//	cancel <op>
//	close <op>
//	opened <gen>
//	recv <gen> <frame> [| <frame>]...   \xNN is a byte, a final \ leaves out the newline
//	wrote <gen> all|none|frames=<n> [plus=<bytes>] [failed]
//	closed <gen>
//	tick
//	deadline        prints the client's Deadline
//
// {x*9} is nine times x, anywhere. Instants are counted from the start of the story.
//
// Of the effects of one input, completions come first, by operation, for their order is free; then dials, writes and
// closes, in their order. A block without effects says "nothing".
type story struct {
	t      require.TestingT
	new    func(demux.Options) (demux.Core, error)
	pair   *simtest.Lockstep
	addrs  []string
	now    demux.Time
	writes map[demux.Generation][]byte // the last write of each connection
	lines  []string                    // what this block caused
}

// block runs one block and returns what it causes, a line an effect.
func (s *story) block(d *datadriven.TestData) string {
	s.lines = nil
	switch {
	case d.Cmd == "timer" && len(d.CmdArgs) == 0:
		require.NotEqual(s.t, demux.Never, s.pair.Deadline(), "%s: the client waits for no instant", d.Pos)
		s.now = max(s.now, s.pair.Deadline())
		s.print("at " + instant(s.now))
		s.feed(&demux.Input{Kind: demux.InputTick})
	case d.Cmd == "at" && len(d.CmdArgs) == 1:
		at, err := time.ParseDuration(d.CmdArgs[0].Key)
		require.NoError(s.t, err, d.Pos)
		s.now = demux.Time(at)
	default:
		require.Fail(s.t, "a block begins with at <instant> or timer", d.Pos)
	}
	for _, line := range strings.Split(d.Input, "\n") {
		if line != "" {
			s.line(expand(line))
		}
	}
	if len(s.lines) == 0 {
		return "nothing\n"
	}
	return strings.Join(s.lines, "\n") + "\n"
}

func (s *story) line(line string) {
	name, rest, _ := strings.Cut(line, " ")
	a := arguments{t: s.t, line: line, left: strings.Fields(rest)}
	switch name {
	case "new":
		s.begin(&a)
	case "deadline":
		s.print("deadline " + instant(s.pair.Deadline()))
	case "recv":
		gen, frames, _ := strings.Cut(rest, " ")
		a.left = []string{gen}
		s.feed(&demux.Input{Kind: demux.InputReceived, Gen: demux.Generation(a.id()), Data: a.frames(frames)})
	default:
		s.feed(s.input(name, &a))
	}
	require.Empty(s.t, a.left, "unknown arguments: %s", line)
}

func (s *story) begin(a *arguments) {
	o := a.options()
	client, err := s.new(o)
	require.NoError(s.t, err, a.line)
	specification, err := simtest.NewReference(o)
	require.NoError(s.t, err, a.line)
	s.pair, s.addrs = simtest.NewLockstep(client, specification), o.Addrs
}

// feed takes a step and prints its effects.
func (s *story) feed(in *demux.Input) {
	effects := slices.Clone(s.pair.Step(s.now, in))
	if d := s.pair.Divergence(); d != nil {
		require.Fail(s.t, "the client does not follow the specification", d.String())
	}
	slices.SortStableFunc(effects, func(a, b demux.Effect) int {
		doneA, doneB := a.Kind == demux.EffectComplete, b.Kind == demux.EffectComplete
		switch {
		case doneA && doneB:
			return cmp.Compare(a.Op, b.Op)
		case doneA:
			return -1
		case doneB:
			return 1
		}
		return 0
	})
	for _, e := range effects {
		if e.Kind == demux.EffectWrite {
			s.writes[e.Gen] = slices.Clone(e.Data)
		}
		s.print(shorten(simtest.FormatEffect(e, s.addrs)))
	}
}

func (s *story) print(line string) { s.lines = append(s.lines, line) }

func instant(t demux.Time) string {
	if t == demux.Never {
		return "never"
	}
	return time.Duration(t).String()
}

// shorten writes {x*20} for a long run of one byte.
func shorten(line string) string {
	var b strings.Builder
	for i := 0; i < len(line); {
		n := len(line[i:]) - len(strings.TrimLeft(line[i:], line[i:i+1]))
		if n >= 20 {
			fmt.Fprintf(&b, "{%c*%d}", line[i], n)
		} else {
			b.WriteString(line[i : i+n])
		}
		i += n
	}
	return b.String()
}
