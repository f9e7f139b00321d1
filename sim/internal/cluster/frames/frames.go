// Package frames turns the bytes on a connection into trace events. The network carries bytes, but the checkers reason
// about frames. The package owns what it takes to make sense of a frame: which call used each owner, and which request
// used each request ID. Of the cluster's other parts, it uses only package config.
//
// Start with [Decoder.Describe]. The parsers of the two directions are in streams.go.
//
// The client's traits select one of two wire formats, 0.3 or 0.4. On wire 0.3, a reply echoes the request's key and its
// owner or token. On wire 0.4, a reply echoes only a request ID. A [Decoder] translates request IDs into keys and
// owners, so observers work with either format.
package frames

import (
	"maps"

	"ticketing/client/wire"
	"ticketing/model/state"
	"ticketing/model/trace"
	"ticketing/model/wire03"
	"ticketing/sim/internal/cluster/config"
)

// A Decoder parses the frames of one run, and describes them in trace events.
type Decoder struct {
	wire     trace.Wire        `state:"config"`
	leaders  []string          `state:"config"` // each node's address in leader hints
	keyIndex map[string]int16  `state:"config"` // the index of each key in Params.Keys
	owners   ownerTable        `state:"derived: the clients"`
	requests []numberedRequest `state:"unexplored: no scope uses wire 0.4"`
	parsed   wire.Message      `state:"scratch"` // reused for parsing frames, to avoid allocation
}

// Reset prepares d for a run with the parameters p.
func (d *Decoder) Reset(p *config.Params) {
	d.wire = p.Traits.Wire
	d.leaders = p.AdvertisedAddrs()
	d.owners = state.Clear(d.owners)
	d.requests = d.requests[:0]

	d.keyIndex = make(map[string]int16, len(p.Keys)) // Copies of d share the old map.
	for i, key := range p.Keys {
		d.keyIndex[key] = int16(i)
	}
}

// CopyFrom makes d a copy of src, reusing d's memory.
func (d *Decoder) CopyFrom(src *Decoder) {
	d.wire, d.leaders, d.keyIndex = src.wire, src.leaders, src.keyIndex
	d.owners = state.Clear(d.owners)
	maps.Copy(d.owners, src.owners)
	d.requests = append(d.requests[:0], src.requests...)
}

// KeyOf returns the index of key in Params.Keys, or trace.None.
func (d *Decoder) KeyOf(key []byte) int16 {
	if i, ok := d.keyIndex[string(key)]; ok {
		return i
	}
	return trace.None
}

// Describe copies m's fields to event. event.Client must already be set.
func (d *Decoder) Describe(event *trace.Event, m *wire.Message) {
	event.Frame = m.Op
	switch m.Op {
	case wire.OpDigest:
		return // The digest is derived from the secret, so keep it out of the trace (rule redact).
	case wire.OpChallenge:
		event.Word = m.Text // Copy only the nonce; a challenge's Key is not a lock name.
		return
	default: // Other frames are copied in full below.
	}

	event.ID = m.ID
	event.Token = m.Token
	event.Wait = uint32(m.Wait) * 1000
	event.Lease = uint32(m.Lease) * 1000
	event.Word = m.Text
	event.LeaderCheck = wire03.IsLeaderCheck(m)

	// A wire 0.4 reply inherits its owner from the acquire with the same ID, so an unmatched reply has no owner.
	lacksOwner := HasRequestID(m) && m.Owner == 0
	if m.Op == wire.OpAcquire {
		d.DescribeAcquire(event, m.Owner)
	} else if AnswersAcquire(m.Op) && !lacksOwner {
		d.describeOwner(event, m.Owner)
	}

	if len(m.Key) > 0 && !event.LeaderCheck {
		event.Key = d.KeyOf(m.Key)
		if event.Key == trace.None { // Keys outside the workload have no index, so record the key itself.
			event.Word = m.Key
		}
	}
}

// AnswersAcquire reports whether op is a reply to an acquire that carries its owner: granted, timed out or busy.
func AnswersAcquire(op wire.Op) bool {
	return op == wire.OpGranted || op == wire.OpTimedOut || op == wire.OpBusy
}
