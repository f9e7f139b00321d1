package core

import (
	"fmt"

	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/internal/reference"
)

// PropertyLeak is the ID of the property that every slot of a core's tables is either in use or free. A leak has no
// other symptom until memory runs out.
const PropertyLeak = "slot-leak"

// leakCheckInterval is the number of steps between checks for leaked slots. One check costs as much as a few steps.
const leakCheckInterval = 16

// Finding implements [adapter.SelfChecker].
func (c *Client) Finding() *adapter.Finding { return c.finding }

// check returns the divergence or leak that the latest step shows, or nil.
func (c *Client) check() *adapter.Finding {
	if d := c.lockstep.Divergence(); d != nil {
		return c.describeDivergence(d)
	}

	closed := len(c.effects) > 0 && c.effects[len(c.effects)-1].Outcome == trace.Closed
	if !closed && c.steps%leakCheckInterval != 0 {
		return nil
	}
	if core, ok := c.core.(interface{ Leaks() int }); ok && core.Leaks() != 0 {
		note := fmt.Sprintf("client %d has leaked %d slots of its tables", c.setup.Index, core.Leaks())
		return &adapter.Finding{Failure: trace.Failure{Property: PropertyLeak, Notes: []string{note}}}
	}
	return nil
}

// describeDivergence translates a divergence from the core's types into those of the simulator.
func (c *Client) describeDivergence(d *reference.Divergence) *adapter.Finding {
	f := &adapter.Finding{
		Failure: trace.Failure{Property: adapter.PropertyDivergence, Rule: d.Rule},
		Extra:   c.translate(nil, d.Extra),
		Missing: c.translate(nil, d.Missing),
	}
	switch {
	case d.State != nil:
		f.State = &c.describeDiff(d.State).StateDiff
	case len(d.Extra)+len(d.Missing) == 0:
		f.State = c.describeDeadlines(d)
	case len(d.Extra) > 0 && d.WantDeadline > 0:
		f.Notes = []string{"the reference model dials " + c.timeText(int64(d.WantDeadline))}
	}
	return f
}

// describeDeadlines describes a divergence in which only the deadlines differ.
func (c *Client) describeDeadlines(d *reference.Divergence) *trace.StateDiff {
	got, want := c.timeText(int64(d.GotDeadline)), c.timeText(int64(d.WantDeadline))
	if got == want {
		got += " (" + offsetText(int64(d.GotDeadline), int64(d.WantDeadline)) + ")"
	}

	diff := &trace.StateDiff{
		Variable: "the next wake-up",
		Got:      got,
		Want:     want,
		Headline: fmt.Sprintf("the client wakes up %s instead of %s", got, want),
	}
	if d.WantDeadline != demux.Never {
		reason := c.lockstep.WaitsFor(d.WantDeadline)
		diff.Want += ", because " + c.describeEntry(&reason).String()
	}
	return diff
}
