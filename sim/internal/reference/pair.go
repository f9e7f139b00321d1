package reference

import (
	"bytes"
	"fmt"
	"slices"

	"ticketing/client/demux"
	"ticketing/model/probe"
)

// Lockstep runs a client in step with the specification and keeps the first difference. It is a core itself, and does what
// the client does.
//
// The client must do what the protocol asks for: the same dials, writes and closes in the same order, and the same
// completions, whose order is free unless timers cause them. Its Deadline must lie ahead, and not after that of the
// specification: an earlier tick changes nothing, a later one misses something. It must remember the same, if it says
// what it remembers.
type Lockstep struct {
	client demux.Core
	spec   *Core
	steps  int
	diff   *Divergence

	// Twin is another Pair of the same kind, or nil. With it, WrongState is set if the client encodes a state wrongly.
	// See twin.go.
	Twin       *Lockstep
	WrongState bool
	left       int          // steps that the twin still takes
	states     [2][2][]byte // of the client and the specification, here and in the twin
}

// rememberEvery is after how many steps the entries are compared, because that takes as long as a step.
const rememberEvery = 32

// NewLockstep returns a pair of two cores that were made with the same options and took no step yet.
func NewLockstep(client demux.Core, s *Core) *Lockstep { return &Lockstep{client: client, spec: s} }

// ClientOf is the core of a client, without the specification if it is a Pair.
func ClientOf(core demux.Core) demux.Core {
	if p, ok := core.(*Lockstep); ok {
		return p.client
	}
	return core
}

// Divergence is the first difference, or nil. After it the specification takes no more steps.
func (p *Lockstep) Divergence() *Divergence { return p.diff }

func (p *Lockstep) Step(now demux.Time, in *demux.Input) []demux.Effect {
	p.steps++
	if p.diff != nil {
		return p.client.Step(now, in)
	}
	if p.Twin != nil {
		p.stepTwin(now, *in)
	}
	asked := p.spec.Step(now, in)
	done := p.client.Step(now, in)
	if p.left > 0 {
		p.compareTwin()
	}
	if next := p.client.Deadline(); !same(done, asked, in.Kind) || next <= p.spec.now || next > p.spec.Deadline() ||
		p.steps%rememberEvery == 0 && p.remembersOther() {
		p.diff = p.difference(in, done, next)
	}
	return done
}

// remembersOther reports whether the client has other entries than the specification. If so, Apart has one.
func (p *Lockstep) remembersOther() bool {
	sum, other := uint64(0), uint64(0)
	p.Entries(func(e demux.Entry) { sum += hash(&e) })
	if sum == 0 {
		return false // this client does not say
	}
	p.spec.Entries(func(e demux.Entry) { other += hash(&e) })
	return sum != other
}

func hash(e *demux.Entry) uint64 {
	return splitMix64(uint64(e.Kind)+e.Token, uint64(e.N)) ^ splitMix64(uint64(e.Op)+uint64(len(e.Key)), uint64(e.Gen))
}

// Tables says how full the tables of the specification are.
func (p *Lockstep) Tables() string {
	c, releasing := p.spec, p.spec.heldPlaces()
	return fmt.Sprintf("acquires %d of %d, held grants %d of %d, other releases %d of %d, "+
		"releases by the client itself %d of %d",
		len(c.acquires), c.o.MaxAcquires, len(c.held)+releasing, c.o.MaxHeld, len(c.calls)-releasing, c.o.MaxReleases,
		len(c.orphans), c.o.MaxLane)
}

// same compares the effects of a step. Completions can have another order, but not if timers settle the requests.
func same(done, asked []demux.Effect, kind demux.InputKind) bool {
	free := kind != demux.InputTick
	if len(done) != len(asked) {
		return false
	}
	at := 0 // in done, after the last dial, write or close that was found
	for i := range asked {
		e := &asked[i]
		if free && e.Kind == demux.EffectComplete {
			if !contains(done, e) {
				return false
			}
			continue
		}
		for free && at < len(done) && done[at].Kind == demux.EffectComplete {
			at++
		}
		if at == len(done) || !equal(&done[at], e) {
			return false
		}
		at++
	}
	return true
}

func contains(effects []demux.Effect, e *demux.Effect) bool {
	return slices.ContainsFunc(effects, func(other demux.Effect) bool { return equal(&other, e) })
}

func equal(a, b *demux.Effect) bool {
	return a.Kind == b.Kind && a.Op == b.Op && a.Gen == b.Gen && a.Outcome == b.Outcome && a.Cause == b.Cause &&
		a.Reason == b.Reason && a.Resent == b.Resent && a.Tries == b.Tries && a.Addr == b.Addr && a.Token == b.Token &&
		a.Lease == b.Lease && bytes.Equal(a.Data, b.Data)
}

func (p *Lockstep) Deadline() demux.Time { return p.client.Deadline() }

func (p *Lockstep) CopyFrom(src demux.Core) {
	s := src.(*Lockstep)
	p.client.CopyFrom(s.client)
	p.spec.CopyFrom(s.spec)
	p.steps, p.diff, p.WrongState = s.steps, s.diff, s.WrongState
	p.Twin, p.left = nil, 0
}

func (p *Lockstep) AppendState(now demux.Time, dst []byte) []byte {
	return p.spec.AppendState(now, p.client.AppendState(now, dst))
}

func (p *Lockstep) Reset(o demux.Options) {
	p.client.Reset(o)
	p.spec.Reset(o)
	p.steps, p.diff, p.WrongState = 0, nil, false
	p.Twin, p.left = nil, 0
}

// SetProbes passes c on to the client.
func (p *Lockstep) SetProbes(c *probe.Counts) { c.Attach(p.client) }
