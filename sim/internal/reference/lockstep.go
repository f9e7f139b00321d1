package reference

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"ticketing/client/demux"
	"ticketing/model/probe"
)

// compareStateEvery is the number of steps between comparisons of the state. One costs as much as a step.
const compareStateEvery = 32

// Lockstep feeds the same inputs to a client and to the reference model, and records their first [Divergence]. It is a
// [demux.Core] that behaves as the client does.
//
// The two agree if:
//
//   - They produce the same dials, writes and closes in the same order, and the same completions. The order of
//     completions matters only on a tick.
//   - The client's deadline is in the future and no later than the reference model's. An early tick is harmless.
//   - They have the same state entries, if the client has an Entries method.
type Lockstep struct {
	client     demux.Core
	model      *Core
	steps      int         `state:"report"`
	divergence *Divergence `state:"report"`
}

// NewLockstep pairs a client with a reference model. Both must be new and have the same options.
func NewLockstep(client demux.Core, model *Core) *Lockstep {
	return &Lockstep{client: client, model: model}
}

// Divergence returns the first divergence, or nil. After a divergence the reference model takes no more steps.
func (l *Lockstep) Divergence() *Divergence { return l.divergence }

// Step feeds the input to both cores, compares them, and returns the client's effects.
func (l *Lockstep) Step(now demux.Time, in *demux.Input) []demux.Effect {
	l.steps++
	if l.divergence != nil {
		return l.client.Step(now, in)
	}

	want := l.model.Step(now, in)
	got := l.client.Step(now, in)
	switch deadline := l.client.Deadline(); {
	case !equivalent(got, want, in.Kind):
		l.diverge(in).setEffects(got, l.model)
	case deadline <= l.model.now || deadline > l.model.Deadline():
		d := l.diverge(in)
		d.WantDeadline, d.Rule = l.model.wake()
	case l.steps%compareStateEvery == 0 && l.stateDiffers():
		d := l.diverge(in)
		d.State = l.StateDiff()
		d.Rule = d.State.Rule
	}
	return got
}

// equivalent reports whether two cores reacted to an input with the same effects. Except on a tick, completions may
// come in any order.
func equivalent(got, want []demux.Effect, input demux.InputKind) bool {
	if len(got) != len(want) {
		return false
	}

	anyOrder := input != demux.InputTick
	next := 0 // index in got after the last effect that was matched in order
	for i := range want {
		e := &want[i]
		if anyOrder && e.Kind == demux.EffectComplete {
			if index(got, e) < 0 {
				return false
			}
			continue
		}

		for anyOrder && next < len(got) && got[next].Kind == demux.EffectComplete {
			next++
		}
		if next == len(got) || !equal(&got[next], e) {
			return false
		}
		next++
	}
	return true
}

// index returns the index of the first effect that equals e, or -1.
func index(effects []demux.Effect, e *demux.Effect) int {
	return slices.IndexFunc(effects, func(other demux.Effect) bool { return equal(&other, e) })
}

func equal(a, b *demux.Effect) bool {
	return a.Kind == b.Kind && a.Op == b.Op && a.Gen == b.Gen && a.Outcome == b.Outcome && a.Cause == b.Cause &&
		a.Reason == b.Reason && a.Resent == b.Resent && a.Tries == b.Tries && a.Addr == b.Addr && a.Token == b.Token &&
		a.Lease == b.Lease && bytes.Equal(a.Data, b.Data)
}

// Tables describes, for people, how full the tables of the reference model are.
func (l *Lockstep) Tables() string {
	var parts []string
	for _, t := range l.model.tables() {
		parts = append(parts, fmt.Sprintf("%s %d of %d", t.name, t.used, t.capacity))
	}
	return strings.Join(parts, ", ")
}

// NearlyFull reports whether a table of the reference model is in use and has at most one free slot.
func (l *Lockstep) NearlyFull() bool {
	return slices.ContainsFunc(l.model.tables(), func(t table) bool { return t.used > 0 && t.used >= t.capacity-1 })
}

// A table is the occupancy of one bounded table.
type table struct {
	name           string
	used, capacity int
}

func (c *Core) tables() []table {
	releasing := c.heldSlots()
	return []table{
		{name: "acquires", used: len(c.acquires), capacity: c.opts.MaxAcquires},
		{name: "held grants", used: len(c.held) + releasing, capacity: c.opts.MaxHeld},
		{name: "other releases", used: len(c.calls) - releasing, capacity: c.opts.MaxReleases},
		{name: "orphans", used: len(c.orphans), capacity: c.opts.MaxLane},
	}
}

// Deadline returns the client's deadline.
func (l *Lockstep) Deadline() demux.Time { return l.client.Deadline() }

// CopyFrom makes l equal to src, which must be a *Lockstep with the same type of client.
func (l *Lockstep) CopyFrom(src demux.Core) {
	s := src.(*Lockstep)
	l.client.CopyFrom(s.client)
	l.model.CopyFrom(s.model)
	l.steps = s.steps
	l.divergence = s.divergence
}

// AppendState appends the state encodings of both cores to dst.
func (l *Lockstep) AppendState(now demux.Time, dst []byte) []byte {
	return l.model.AppendState(now, l.client.AppendState(now, dst))
}

// Reset resets both cores and forgets any divergence.
func (l *Lockstep) Reset(o demux.Options) {
	l.client.Reset(o)
	l.model.Reset(o)
	l.steps = 0
	l.divergence = nil
}

// SetProbes makes the client count its coverage probes in c. The reference model has none.
func (l *Lockstep) SetProbes(c *probe.Counts) { c.Attach(l.client) }
