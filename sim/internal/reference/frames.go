package reference

import (
	"bytes"
	"slices"
	"strings"

	"ticketing/client/demux"
)

// frames are the lines that some effects write.
func frames(effects []demux.Effect) (lines []string) {
	for i := range effects {
		if e := &effects[i]; e.Kind == demux.EffectWrite {
			lines = slices.AppendSeq(lines, strings.Lines(string(e.Data)))
		}
	}
	return lines
}

// brokenByFrames is the rule that a client breaks if it writes other frames than the protocol asks for. The first frame
// that only one of them writes decides, and those of the client come first.
func (c *Core) brokenByFrames(did, asked []string) string {
	if len(did) < len(asked) && len(strings.Join(asked, "")) == c.o.MaxWrite {
		return "order" // what fills a write exactly belongs to it
	}
	var f Frame
	for _, line := range did {
		if slices.Contains(asked, line) {
			continue
		}
		f.ReadRequest([]byte(line)) // up to a field that is wrong
		switch f.Op {
		case OpAcquire:
			return c.brokenByAcquire(&f, len(did) == len(asked), asked)
		case OpRelease:
			return c.brokenByRelease(&f)
		}
	}
	for _, line := range asked {
		if slices.Contains(did, line) || !f.ReadRequest([]byte(line)) {
			continue
		}
		again := func(r release) bool { return r.token == f.Token && r.key == string(f.Key) && r.tries > 0 }
		switch {
		case f.Op == OpAcquire && c.current().proven:
			return "unsent-moves" // the client has forgotten it
		case f.Op == OpAcquire:
			return "probation"
		case f.Op == OpRelease && slices.ContainsFunc(c.orphans, f.releases):
			return "orphan"
		case f.Op == OpRelease && slices.ContainsFunc(c.releases, again):
			return "release-again"
		}
	}
	for i, line := range did {
		if line[0] == 'R' && slices.Contains(did[:i], line) && f.ReadRequest([]byte(line)) {
			return c.brokenByRepeatedRelease(&f)
		}
	}
	return "order"
}

// brokenByRepeatedRelease is the rule that a write breaks which has one R twice.
func (c *Core) brokenByRepeatedRelease(f *Frame) string {
	calls := 0
	for i := range c.calls {
		if k := &c.calls[i]; k.op != 0 && k.token == f.Token && k.key == string(f.Key) {
			calls++
		}
	}
	switch calls {
	case 0:
		return "lane" // no caller releases the grant, so the lane has it twice
	case 1:
		return "held-grant" // the other R is from the lane
	}
	return "one-release"
}

// brokenByAcquire is the rule that an A breaks which the protocol does not ask for.
func (c *Core) brokenByAcquire(f *Frame, replaced bool, asked []string) string {
	name := " " + string(f.Owner) + " "
	queued := func(a acquire) bool { return a.stage == unsent && bytes.Equal(c.ownerOf(&a), f.Owner) }
	number, own := bytes.CutPrefix(f.Owner, []byte(c.o.Prefix+"-"))
	_, used := decimal[uint64](number, 1, c.owners)
	switch {
	case slices.ContainsFunc(asked, func(line string) bool { return strings.Contains(line, name) }):
		return "deadline" // the wait or the lease differs
	case slices.ContainsFunc(c.acquires, queued):
		if n := c.current(); n != nil && c.onProbation(n) {
			return "probation"
		}
		return "order"
	case replaced || !own || !used:
		return "owners"
	}
	return "no-resend"
}

// brokenByRelease is the rule that an R breaks which the protocol does not ask for.
func (c *Core) brokenByRelease(f *Frame) string {
	held := func(g grant) bool { return g.token == f.Token }
	releasing := func(r release) bool { return r.token == f.Token }
	switch {
	case slices.ContainsFunc(c.releases, releasing):
		return "one-release"
	case slices.ContainsFunc(c.held, held) || f.Token <= c.mark:
		return "held-grant"
	case slices.ContainsFunc(c.orphans, f.releases) || len(c.orphans) == c.o.MaxLane:
		return "lane"
	}
	return "orphan"
}

func (f *Frame) releases(l orphan) bool { return l.token == f.Token }
