package history

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"ticketing/model"
)

// Limits of a valid history. Within them, the sum of a time, an uncertainty and a lease cannot overflow.
const (
	DriftPPMMax         = 1_000_000 // at this drift, a lease may expire immediately
	UncertaintyNanosMax = 1 << 60   // 36 years
	AtMax               = 1 << 62   // magnitude of Stamp.At; as Unix time, the year 2116
	SeqMax              = 1<<36 - 1 // Stamp.Seq; the minimum is 0
	OpsMax              = 1 << 26   // number of operations; this many take 4 GiB
	keyBytesMax         = 200       // length of a key or an opaque token
	MillisMax           = 1<<31 - 1 // Op.Wait and Op.Lease
)

var errTooManyOps = fmt.Errorf("more than %d operations", OpsMax)

// A Validator detects malformed histories, which only a faulty recorder can produce. The history of a faulty client or
// service is still valid: finding those bugs is the checker's job.
//
// The zero Validator is ready to use. It reuses its buffers between calls and is not safe for concurrent use.
type Validator struct {
	order []uint64 // sort keys of all stamps; see validateOrder
	keys  map[string]bool
}

// Validate returns an error that describes the first defect in h, or nil if h is well formed.
func (v *Validator) Validate(h *model.History) error {
	if err := validateHeader(&h.Header); err != nil {
		return err
	}
	if len(h.Ops) > OpsMax {
		return errTooManyOps
	}
	unordered := h.Header.Tokens == model.TokensUnordered
	if unordered && len(h.Taints) > 0 {
		return errors.New("a taint, but tokens are unordered")
	}
	if err := v.validateKeys(h.Keys); err != nil {
		return err
	}

	for i := range h.Ops {
		op := &h.Ops[i]
		if op.Key < 0 || int(op.Key) >= len(h.Keys) {
			return OpError(h, i, fmt.Errorf("key %d of %d", op.Key, len(h.Keys)))
		}
		if unordered && op.Token > uint64(len(h.OpaqueTokens)) {
			return OpError(h, i, fmt.Errorf("token %d of %d", op.Token, len(h.OpaqueTokens)))
		}
		if err := validateOp(op, unordered); err != nil {
			return OpError(h, i, err)
		}
	}
	for _, t := range h.Taints {
		if t.Key < 0 || int(t.Key) >= len(h.Keys) {
			return fmt.Errorf("taint of token %d on key %d of %d", t.Token, t.Key, len(h.Keys))
		}
	}
	return v.validateOrder(h)
}

func validateHeader(h *model.Header) error {
	if h.DriftPPM > DriftPPMMax {
		return fmt.Errorf("a drift of %d ppm is above %d", h.DriftPPM, DriftPPMMax)
	}
	if h.UncertaintyNanos < 0 || h.UncertaintyNanos > UncertaintyNanosMax {
		return fmt.Errorf("an uncertainty of %d ns is outside 0..%d", h.UncertaintyNanos, int64(UncertaintyNanosMax))
	}
	if h.Tokens != model.TokensGlobal && h.Tokens != model.TokensByKey && h.Tokens != model.TokensUnordered {
		return fmt.Errorf("tokens are %.40q, want %s or %s", h.Tokens, model.TokensByKey, model.TokensUnordered)
	}
	return nil
}

func (v *Validator) validateKeys(keys []string) error {
	if v.keys == nil {
		v.keys = make(map[string]bool, len(keys))
	}
	clear(v.keys)
	for _, k := range keys {
		if err := ValidateKey(k); err != nil {
			return err
		}
		if v.keys[k] {
			return fmt.Errorf("key %q is listed twice", k)
		}
		v.keys[k] = true
	}
	return nil
}

// ValidateKey returns an error unless key has 1 to 200 bytes of valid UTF-8 without a space, CR or LF.
// That includes every key of the wire protocol.
func ValidateKey(key string) error { return validateWord("key", key) }

// validateWord checks a key or an opaque token.
func validateWord(what, word string) error {
	if len(word) == 0 || len(word) > keyBytesMax {
		return fmt.Errorf("a %s of %d bytes, want 1 to %d", what, len(word), keyBytesMax)
	}
	for i, r := range word {
		invalid := r == utf8.RuneError && !strings.HasPrefix(word[i:], string(utf8.RuneError))
		if invalid || r == ' ' || r == '\r' || r == '\n' {
			return fmt.Errorf("a %s with the byte %#02x, want UTF-8 without a space, CR or LF", what, word[i])
		}
	}
	return nil
}

// outcomesOf holds the possible outcomes of each kind, as a bit set.
var outcomesOf = [...]int{
	model.Acquire: 1<<model.Granted | 1<<model.TimedOut | 1<<model.Busy | 1<<model.NotSent | 1<<model.Indeterminate,
	model.Release: 1<<model.Released | 1<<model.NotFound | 1<<model.NotSent | 1<<model.Indeterminate,
	model.Renew:   1<<model.Renewed | 1<<model.NotFound | 1<<model.NotSent | 1<<model.Indeterminate,
}

// validateOp checks that the fields of op are in range and consistent with each other.
func validateOp(op *model.Op, unordered bool) error {
	lateGrant := op.Kind == model.Acquire && op.Outcome == model.Indeterminate && op.Token != 0
	hasGrant := op.Kind != model.Acquire || op.Outcome == model.Granted || lateGrant
	returned := op.Return
	if returned == model.Never && op.Outcome == model.Indeterminate && !lateGrant {
		returned = model.Stamp{Seq: op.Call.Seq + 1, At: op.Call.At}
	}

	switch {
	case op.Call.Seq < 0 || returned.Seq > SeqMax || op.Call.Seq >= returned.Seq:
		return fmt.Errorf("called at position %d and returned at %d, want the call first, in 0..%d",
			op.Call.Seq, op.Return.Seq, int64(SeqMax))
	case op.Call.At < -AtMax || returned.At > AtMax || op.Call.At > returned.At:
		return fmt.Errorf("called at %d ns and returned at %d ns, want the call first, in ±%d",
			op.Call.At, op.Return.At, int64(AtMax))
	case op.Kind < model.Acquire || op.Kind > model.Renew || outcomesOf[op.Kind]>>op.Outcome&1 == 0:
		return fmt.Errorf("the kind %v cannot end as %v", op.Kind, op.Outcome)
	case op.Kind != model.Release && (op.Tries != 0 || op.Lane):
		return errors.New("tries and lane belong to a release")
	case op.Kind != model.Acquire && op.Wait != 0 || op.Kind == model.Release && op.Lease != 0:
		return errors.New("a wait belongs to an acquire, and a lease to an acquire or a renewal")
	case op.Wait > MillisMax || op.Lease > MillisMax && op.Lease < model.LeaseUnknown:
		return fmt.Errorf("a wait of %d ms and a lease of %d ms, want at most %d", op.Wait, op.Lease, MillisMax)
	case hasGrant && op.Token == 0 && !unordered:
		return fmt.Errorf("%v without a token", op.Outcome)
	case hasGrant && op.Lease == 0 && op.Kind != model.Release:
		return fmt.Errorf("%v without a lease", op.Outcome)
	case !hasGrant && op.Token+uint64(op.Lease) != 0:
		return fmt.Errorf("%v with token %d and a lease of %d ms", op.Outcome, op.Token, op.Lease)
	case op.Kind == model.Release && (op.Outcome == model.NotSent) != (op.Tries == 0):
		return fmt.Errorf("%v after %d tries, want 0 for not-sent and at least 1 otherwise", op.Outcome, op.Tries)
	}
	return nil
}

// validateOrder checks that positions are unique and that time never decreases as positions increase.
func (v *Validator) validateOrder(h *model.History) error {
	// Each stamp is packed into an integer, which sorts fast: its position, then the index of its operation, then one
	// bit that is set for a return.
	const indexBits = 27 // enough for 2*OpsMax stamps
	v.order = slices.Grow(v.order[:0], 2*len(h.Ops))
	for i := range h.Ops {
		op := &h.Ops[i]
		index := uint64(2 * i)
		v.order = append(v.order, uint64(op.Call.Seq)<<indexBits|index)
		if op.Return != model.Never {
			v.order = append(v.order, uint64(op.Return.Seq)<<indexBits|index|1)
		}
	}
	slices.Sort(v.order)

	last := model.Always
	for _, o := range v.order {
		i := int(o&(1<<indexBits-1)) / 2
		s := h.Ops[i].Call
		if o&1 != 0 {
			s = h.Ops[i].Return
		}
		if s.Seq == last.Seq {
			return OpError(h, i, fmt.Errorf("position %d is taken twice", s.Seq))
		}
		if s.At < last.At {
			return OpError(h, i, fmt.Errorf("the clock goes back from %d ns at position %d to %d ns at position %d",
				last.At, last.Seq, s.At, s.Seq))
		}
		last = s
	}
	return nil
}

// OpError prefixes err with the [Location] of h.Ops[i].
func OpError(h *model.History, i int, err error) error {
	return fmt.Errorf("%s: %w", Location(h, i), err)
}
