package reference

import (
	"bytes"
	"math"
	"slices"

	"ticketing/client/demux"
)

// A twin gets another input than its pair once, and then the same ones. The two states of the client must be encoded
// alike if, and only if, those of the specification are. Otherwise a complete search would miss states.
const twinSteps = 12 // that a twin takes at most

// stepTwin gives the twin the input that p gets next, or another one if the twin is new.
func (p *Lockstep) stepTwin(now demux.Time, in demux.Input) {
	if p.left == 0 {
		p.Twin.CopyFrom(p)
		p.left = twinSteps + 1
		now, in = other(now, in, splitMix64(uint64(p.steps), uint64(now)))
	}
	if p.left--; (in.Kind == demux.InputAcquire || in.Kind == demux.InputRelease) && p.Twin.spec.knows(in.Op) {
		p.left = 0 // this operation is settled in p alone
	}
	if p.left > 0 {
		p.Twin.Step(now, &in)
	}
}

// compareTwin compares the encodings after a step.
func (p *Lockstep) compareTwin() {
	at := max(p.spec.now, p.Twin.spec.now)
	for i, q := range [...]*Lockstep{p, p.Twin} {
		p.states[0][i] = q.client.AppendState(at, p.states[0][i][:0])
		p.states[1][i] = q.spec.AppendState(at, p.states[1][i][:0])
	}
	client, specified := bytes.Equal(p.states[0][0], p.states[0][1]), bytes.Equal(p.states[1][0], p.states[1][1])
	switch {
	case p.Twin.diff != nil || client && specified:
		p.left = 0
	case client != specified:
		p.WrongState = true
	}
}

// other returns an input that differs a little, or the same one if it would not be valid.
func other(now demux.Time, in demux.Input, random uint64) (demux.Time, demux.Input) {
	changed, n := in, int(random>>8&0xffff)
	switch random % 4 {
	case 0:
		return now + 1e6, in
	case 1:
		return now, demux.Input{Kind: demux.InputTick}
	}
	switch in.Kind {
	case demux.InputAcquire, demux.InputRelease:
		switch n % 8 {
		case 0:
			changed.Key += "a"
		case 1:
			changed.Key = in.Key[1:] + "a"
		case 2:
			changed.Op = max(1, ^in.Op)
		case 3:
			changed.Wait++
		case 4:
			changed.Deadline = now + 1e8
		case 5:
			changed.Deadline = math.MinInt64
		default:
			changed.Token++
			changed.Lease++
		}
		if in.Kind == demux.InputAcquire && demux.CheckAcquire(changed.Key, changed.Wait, changed.Lease) != nil ||
			in.Kind == demux.InputRelease && demux.CheckRelease(changed.Key, changed.Token) != nil {
			return now, in
		}
	case demux.InputClose:
		changed.Op = max(1, ^in.Op)
	case demux.InputWrote:
		changed.N, changed.Failed = n%(in.N+1), n%3 > 0
	case demux.InputReceived:
		changed.Data = bytes.Clone(in.Data)
		changed.Data[n%len(in.Data)] ^= 1
	}
	return now, changed
}

// knows reports whether an operation is not settled.
func (c *Core) knows(op demux.OpID) bool {
	return slices.ContainsFunc(c.acquires, func(a acquire) bool { return a.op == op }) ||
		slices.ContainsFunc(c.calls, func(k call) bool { return k.op == op })
}
