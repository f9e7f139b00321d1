package reference

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"time"

	"ticketing/client/demux"
	"ticketing/client/wire"
	"ticketing/model/rule"
)

// A Divergence describes the first step in which a client differs from the reference model. They differ in their
// effects if Extra or Missing is not empty, in their state if State is not nil, and otherwise in their deadlines.
type Divergence struct {
	Step  int         // number of the step, counted from 1
	Now   demux.Time  // the client's clock in that step
	Input demux.Input // the input of that step

	// Rule is the ID of the rule that the reference model followed where the client differs: the rule of the first
	// missing effect or frame, of the wrong field of an acquire, of the deadline, or of the state entry. If the client
	// only has extra effects, it is the rule under which the reference model handled the input, or empty if that
	// recorded none.
	//
	// The client need not have broken the rule: a client with other jitter diverges, yet follows the protocol.
	Rule string

	// Extra has the effects that only the client produced, and Missing those that only the reference model produced.
	// Writes are reduced to the frames that differ. If the difference lies only in order or repetition, both list all
	// effects of the step.
	Extra, Missing []demux.Effect

	// GotDeadline is the client's deadline after the step. WantDeadline is the reference model's if the deadlines
	// diverge, the time of the reference model's next dial if the client dials too early, and otherwise zero.
	GotDeadline, WantDeadline demux.Time

	// State is the difference in state, if effects and deadlines agree.
	State *StateDiff
}

// String describes the divergence in a few lines, without the secret or its digest.
func (d *Divergence) String() string {
	var got, want string
	switch {
	case d.State != nil:
		got = fmt.Sprintf("store %+v", d.State.Got)
		want = fmt.Sprintf("store %+v", d.State.Want)
	case len(d.Extra)+len(d.Missing) == 0:
		got = "wait until " + formatDeadline(d.GotDeadline)
		want = "wait until " + formatDeadline(d.WantDeadline)
	default:
		got = formatEffects(d.Extra)
		want = formatEffects(d.Missing)
	}

	text := fmt.Sprintf("step %d, client time %v, input: %s\nthe client does: %s\nthe reference model does: %s",
		d.Step, time.Duration(d.Now), FormatInput(&d.Input), got, want)
	if d.Rule == "" {
		return text
	}
	return fmt.Sprintf("rule %s: %s\n%s", d.Rule, rule.Find(d.Rule).Text, text)
}

// diverge records a divergence in the current step. The caller fills in what differs.
func (l *Lockstep) diverge(in *demux.Input) *Divergence {
	l.divergence = &Divergence{Step: l.steps, Now: l.model.now, Input: *in, GotDeadline: l.client.Deadline()}
	l.divergence.Input.Data = bytes.Clone(in.Data)
	return l.divergence
}

// setEffects fills in how the client's effects differ from those of the reference model's last step.
func (d *Divergence) setEffects(got []demux.Effect, model *Core) {
	d.Extra = subtract(got, model.effects)
	d.Missing = subtract(model.effects, got)
	d.Rule = model.inputRule

	switch {
	case len(d.Missing) > 0:
		d.Rule = model.attachedRule(&d.Missing[0], frames(got...))
	case len(d.Extra) == 0: // only order or repetition differs
		d.Extra = subtract(got, nil)
		d.Missing = subtract(model.effects, nil)
		if !slices.Equal(frames(got...), frames(model.effects...)) {
			d.Rule = "order"
		}
	case d.Extra[0].Kind == demux.EffectDial && model.wantsDial(): // the reference model has a timer for this dial
		d.WantDeadline = model.next.notBefore
		d.Rule = "pacing"
	}
}

// attachedRule returns the rule that c attached to an effect of its last step. For a write, which may be reduced to
// some of its frames, it returns the rule of the first frame, or that of one field if the client's frames have the same
// acquire in its place.
func (c *Core) attachedRule(e *demux.Effect, got []string) string {
	if e.Kind != demux.EffectWrite {
		return c.rules[index(c.effects, e)]
	}

	want := frames(c.effects...)
	i := slices.Index(want, frames(*e)[0])
	if len(got) != len(want) {
		return c.frameRules[i]
	}
	return cmp.Or(c.fieldRule(decode(got[i]), decode(want[i])), c.frameRules[i])
}

// decode returns the message of a client's frame, or the zero Message if the frame is invalid.
func decode(frame string) *wire.Message {
	m := new(wire.Message)
	_, _ = wire.ParseFromClient([]byte(frame), m)
	return m
}

// subtract returns deep copies of the effects that are not among others. A write keeps only the frames that others do
// not write.
func subtract(effects, others []demux.Effect) []demux.Effect {
	var rest []demux.Effect
	written := frames(others...)
	for _, e := range effects {
		if index(others, &e) >= 0 {
			continue
		}

		data := e.Data
		e.Data = nil
		for frame := range split(data, wire.ParseFromClient) {
			if i := slices.Index(written, frame); e.Kind == demux.EffectWrite && i >= 0 {
				written = slices.Delete(written, i, i+1)
			} else {
				e.Data = append(e.Data, frame...)
			}
		}
		if e.Kind != demux.EffectWrite || len(e.Data) > 0 {
			rest = append(rest, e)
		}
	}
	return rest
}

// frames returns the frames of all writes among the effects.
func frames(effects ...demux.Effect) []string {
	var all []string
	for _, e := range effects {
		if e.Kind == demux.EffectWrite {
			for frame := range split(e.Data, wire.ParseFromClient) {
				all = append(all, frame)
			}
		}
	}
	return all
}
