package model

import "math"

// Lock is the sequential model of one key. The zero Lock has never been granted.
//
// Each grant ends before the next one begins, and fencing tokens increase. A lease has a minimum duration but no
// maximum, so a lock may still be held after its lease has run out.
type Lock struct {
	Now   Stamp  // linearization point of the last step
	Until Stamp  // earliest expiry of the lease; zero unless Held
	Token uint64 // token of the latest grant
	Held  bool
}

// Effect is what a step does to a lock.
type Effect uint8

// The effects. The comments refer to the fields of Step.
const (
	Grant  Effect = iota + 1 // gives the free lock to Token
	End                      // frees the lock that Token holds, by a release or by lease expiry
	Extend                   // postpones the expiry of Token's lease to at least Until
)

// AnyToken, as Step.Previous, lets a grant follow any other.
const AnyToken = math.MaxUint64

// A Step is a transition of a Lock.
type Step struct {
	From, To Stamp  // inclusive bounds of the linearization point; a lease may expire before From
	Lease    int64  // Grant only: minimum duration of the lease in nanoseconds, or Unending
	Token    uint64 // the grant that the step applies to
	Previous uint64 // Grant only: the preceding token on this key, 0 if there is none, or AnyToken
	Until    Stamp  // Extend only: the new earliest expiry
	Effect   Effect
}

// Step returns the state after s, or l and false if the model rejects s. It picks the earliest possible linearization
// point, which permits every continuation that a later one would. It panics on an unknown effect.
func (l Lock) Step(s *Step) (Lock, bool) {
	next := Lock{Token: s.Token}
	switch s.Effect {
	case Grant:
		if l.Held || s.Previous != AnyToken && (s.Previous != l.Token || s.Token <= l.Token) {
			return l, false
		}
		next.Held = true
		next.Now = l.Now.Later(s.From)
		next.Until = next.Now.After(s.Lease)
	case End:
		if !l.Held || s.Token != l.Token {
			return l, false
		}
		next.Now = l.Until
		if s.From.Before(l.Until) {
			next.Now = l.Now.Later(s.From)
		}
	case Extend:
		if !l.Held || s.Token != l.Token {
			return l, false
		}
		next = Lock{Now: l.Now.Later(s.From), Until: l.Until.Later(s.Until), Token: l.Token, Held: true}
	default:
		panic("model: step with an unknown effect")
	}

	if s.To.Before(next.Now) {
		return l, false
	}
	return next, true
}
