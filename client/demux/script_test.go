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
	"ticketing/client/wire"
)

// script interprets a rule script: a text file of inputs and of all the effects that they cause. The language is
// described in testdata/rules/README.md.
type script struct {
	t      require.TestingT
	core   *demux.Machine
	addrs  []string
	now    demux.Time
	writes map[demux.Generation]write // the last write of each connection
	lines  []string                   // output of the current block
}

// block runs one block and returns its effects, one per line.
func (s *script) block(d *datadriven.TestData) string {
	s.lines = nil
	switch {
	case d.Cmd == "timer" && len(d.CmdArgs) == 0:
		require.NotEqual(s.t, demux.Never, s.core.Deadline(), "%s: the client has no timer", d.Pos)
		s.now = max(s.now, s.core.Deadline())
		s.print("at " + instant(s.now))
		s.feed(&demux.Input{Kind: demux.InputTick})
	case d.Cmd == "at" && len(d.CmdArgs) == 1:
		at, err := time.ParseDuration(d.CmdArgs[0].Key)
		require.NoError(s.t, err, d.Pos)
		s.now = demux.Time(at)
	default:
		require.Fail(s.t, "a block begins with at <instant> or timer", d.Pos)
	}
	for line := range strings.SplitSeq(d.Input, "\n") {
		if line != "" {
			s.line(expand(line))
		}
	}
	if len(s.lines) == 0 {
		return "nothing\n"
	}
	return strings.Join(s.lines, "\n") + "\n"
}

func (s *script) line(line string) {
	name, rest, _ := strings.Cut(line, " ")
	a := arguments{t: s.t, line: line, left: strings.Fields(rest)}
	switch name {
	case "new":
		s.begin(&a)
	case "deadline":
		s.print("deadline " + instant(s.core.Deadline()))
	case "handshake":
		s.handshake(a.id())
	case "recv":
		gen, frames, _ := strings.Cut(rest, " ")
		a.left = []string{gen}
		s.feed(&demux.Input{Kind: demux.InputReceived, Gen: demux.Generation(a.id()), Data: a.frames(frames)})
	default:
		s.feed(s.input(name, &a))
	}
	require.Empty(s.t, a.left, "unknown arguments: %s", line)
}

func (s *script) begin(a *arguments) {
	o := a.options()
	s.addrs = o.Addrs
	s.writes = map[demux.Generation]write{}

	var err error
	s.core, err = demux.New(o)
	require.NoError(s.t, err, a.line)
}

// handshake opens a connection and proves it. The script of rule handshake shows these steps in full.
func (s *script) handshake(gen uint64) {
	s.line(fmt.Sprintf("opened %d", gen))
	before := len(s.lines)
	s.line(fmt.Sprintf("recv %d challenge nonce", gen))
	require.Equal(s.t, []string{fmt.Sprintf("write %d: digest | leader check", gen)}, s.lines[before:])
	s.lines = s.lines[:before]

	s.line(fmt.Sprintf("wrote %d all", gen))
	s.line(fmt.Sprintf("recv %d not-found leader check", gen))
}

// feed takes a step and prints its effects.
func (s *script) feed(in *demux.Input) {
	effects := slices.Clone(s.core.Step(s.now, in))
	require.Nil(s.t, s.core.FindLeak())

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
			s.writes[e.Gen] = s.split(e.Gen, e.Data)
		}
		s.print(shorten(s.format(e)))
	}
}

// A write is the data of an EffectWrite, split into frames.
type write struct {
	frames []string // as text
	starts []int    // the offset of each frame
	size   int
}

// split parses the next write of a connection, whose first frame ever is the digest.
func (s *script) split(gen demux.Generation, data []byte) (w write) {
	for w.size < len(data) {
		parse := wire.ParseRequest
		if s.writes[gen].size == 0 && w.size == 0 {
			parse = wire.ParseDigest
		}

		var m wire.Message
		n, err := parse(data[w.size:], &m)
		require.NoError(s.t, err)
		require.NotZero(s.t, n, "the write ends inside a frame")

		w.frames = append(w.frames, m.String())
		w.starts = append(w.starts, w.size)
		w.size += n
	}
	return w
}

// format renders an effect as a line of expected output.
func (s *script) format(e demux.Effect) string {
	switch e.Kind {
	case demux.EffectDial:
		return fmt.Sprintf("dial %d %s", e.Gen, s.addrs[e.Addr])
	case demux.EffectWrite:
		return fmt.Sprintf("write %d: %s", e.Gen, strings.Join(s.writes[e.Gen].frames, " | "))
	case demux.EffectClose:
		if e.Data != nil && !slices.Contains(s.addrs, string(e.Data)) {
			return fmt.Sprintf("close %d %v to %q", e.Gen, e.Reason, e.Data)
		}
		return fmt.Sprintf("close %d %v", e.Gen, e.Reason)
	}

	line := fmt.Sprintf("complete %d %v", e.Op, e.Outcome)
	if e.Kind == demux.EffectEnded {
		line = fmt.Sprintf("ended %s, token %d: %v", e.Key, e.Token, e.Outcome)
	}
	if e.Cause != demux.CauseNone {
		line += " " + e.Cause.String()
	}
	if e.Kind == demux.EffectComplete && (e.Token != 0 || e.Lease != 0) {
		line += fmt.Sprintf(" token=%d lease=%d", e.Token, e.Lease)
	}
	if e.Attempts != 0 {
		line += fmt.Sprintf(" tries=%d", e.Attempts)
	}
	if e.Unreleased != 0 {
		line += fmt.Sprintf(" undone=%d", e.Unreleased)
	}
	if e.Resent {
		line += " resent"
	}
	return line
}

func (s *script) print(line string) { s.lines = append(s.lines, line) }

func instant(t demux.Time) string {
	if t == demux.Never {
		return "never"
	}
	return time.Duration(t).String()
}

// shorten abbreviates long runs of one byte, as in {x*20}.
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
