package history

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"ticketing/model"
)

// Limits on a valid history. They ensure that adding a lease to a timestamp cannot overflow.
const (
	DriftPPMMax = 1_000_000 // at this drift, a lease may expire immediately
	AtMax       = 1 << 62   // maximum absolute value of Stamp.At; the year 2116 in Unix time
	SeqMax      = 1<<36 - 1 // maximum Stamp.Seq; the minimum is 0
	MillisMax   = 1<<31 - 1 // maximum Op.Wait, Op.Lease and Op.Validity
	opsMax      = 1 << 26   // maximum number of operations, which occupy 5 GiB at this limit
	keyBytesMax = 200       // maximum key length
)

var errTooManyOps = fmt.Errorf("more than %d operations", opsMax)

// A Validator detects malformed histories, which indicate a bug in the recorder. A history from a buggy client or
// service is still well formed; finding those bugs is the checker's job.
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
	if len(h.Ops) > opsMax {
		return errTooManyOps
	}
	if err := v.validateKeys(h.Keys); err != nil {
		return err
	}

	for i := range h.Ops {
		op := &h.Ops[i]
		if op.Key < 0 || int(op.Key) >= len(h.Keys) {
			return OpError(h, i, fmt.Errorf("key index %d is out of range for %d keys", op.Key, len(h.Keys)))
		}
		if err := validateOp(op); err != nil {
			return OpError(h, i, err)
		}
	}
	for _, t := range h.Taints {
		if t.Key < 0 || int(t.Key) >= len(h.Keys) {
			return fmt.Errorf("taint for token %d: key index %d is out of range for %d keys",
				t.Token, t.Key, len(h.Keys))
		}
	}
	return v.validateOrder(h)
}

func validateHeader(h *model.Header) error {
	if h.DriftPPM > DriftPPMMax {
		return fmt.Errorf("drift of %d ppm exceeds %d", h.DriftPPM, DriftPPMMax)
	}
	return nil
}

func (v *Validator) validateKeys(keys []string) error {
	if v.keys == nil {
		v.keys = make(map[string]bool, len(keys))
	}
	clear(v.keys)
	for _, k := range keys {
		if err := validateKey(k); err != nil {
			return err
		}
		if v.keys[k] {
			return fmt.Errorf("key %q is listed twice", k)
		}
		v.keys[k] = true
	}
	return nil
}

// validateKey checks that key is 1 to 200 bytes of valid UTF-8 with no space, CR or LF. Every key allowed by the wire
// protocol passes.
func validateKey(key string) error {
	if len(key) == 0 || len(key) > keyBytesMax {
		return fmt.Errorf("key is %d bytes long, want 1 to %d", len(key), keyBytesMax)
	}
	for i, r := range key {
		invalid := r == utf8.RuneError && !strings.HasPrefix(key[i:], string(utf8.RuneError))
		if invalid || r == ' ' || r == '\r' || r == '\n' {
			return fmt.Errorf("key contains byte %#02x, want UTF-8 without a space, CR or LF", key[i])
		}
	}
	return nil
}

// validateOp checks that the fields of op are in range and consistent with each other.
func validateOp(op *model.Op) error {
	switch {
	case op.Call.Seq < 0 || op.Return.Seq > SeqMax || op.Call.Seq >= op.Return.Seq:
		return fmt.Errorf("called at position %d and returned at %d, want the call first, in 0..%d",
			op.Call.Seq, op.Return.Seq, int64(SeqMax))
	case op.Call.At < -AtMax || op.Return.At > AtMax || op.Call.At > op.Return.At:
		return fmt.Errorf("called at %d ns and returned at %d ns, want the call first, in ±%d",
			op.Call.At, op.Return.At, int64(AtMax))
	case !canEndAs(op.Kind, op.Outcome):
		return fmt.Errorf("%v cannot have outcome %v", op.Kind, op.Outcome)
	case (op.WriteDelay != 0 || op.Validity != 0) && (op.Kind != model.Acquire || op.Token == 0):
		return errors.New("written and valid apply only to an acquire with a token")
	case op.Kind == model.Acquire:
		return validateAcquire(op)
	}
	return validateRelease(op)
}

func canEndAs(kind model.Kind, outcome model.Outcome) bool {
	switch outcome {
	case model.Granted, model.TimedOut, model.Busy:
		return kind == model.Acquire
	case model.Released, model.NotFound:
		return kind == model.Release
	case model.NotSent, model.Indeterminate:
		return kind == model.Acquire || kind == model.Release
	}
	return false
}

func validateAcquire(op *model.Op) error {
	lateGrant := op.Outcome == model.Indeterminate && op.Token != 0
	hasGrant := op.Outcome == model.Granted || lateGrant
	switch {
	case op.Attempts != 0 || op.Lane:
		return errors.New("tries and lane are valid only for a release")
	case op.Wait > MillisMax || op.Lease > MillisMax:
		return fmt.Errorf("wait is %d ms and lease is %d ms, want at most %d", op.Wait, op.Lease, MillisMax)
	case op.Validity > MillisMax:
		return fmt.Errorf("valid for %d ms, want at most %d", op.Validity, MillisMax)
	case op.WriteDelay < 0 || uint64(op.WriteDelay) > uint64(op.Return.At-op.Call.At): // The difference can be 1<<63.
		return fmt.Errorf("written %d ns after the call, want a time between the call and the return", op.WriteDelay)
	case hasGrant && op.Token == 0:
		return fmt.Errorf("%v without a token", op.Outcome)
	case hasGrant && op.Lease == 0:
		return fmt.Errorf("%v without a lease", op.Outcome)
	case !hasGrant && (op.Token != 0 || op.Lease != 0):
		return fmt.Errorf("%v with token %d and a lease of %d ms", op.Outcome, op.Token, op.Lease)
	}
	return nil
}

func validateRelease(op *model.Op) error {
	switch {
	case op.Wait != 0 || op.Lease != 0:
		return errors.New("wait and lease are valid only for an acquire")
	case op.Token == 0:
		return fmt.Errorf("%v without a token", op.Outcome)
	case (op.Outcome == model.NotSent) != (op.Attempts == 0):
		return fmt.Errorf("%v after %d tries, want 0 for not-sent and at least 1 otherwise", op.Outcome, op.Attempts)
	}
	return nil
}

// validateOrder checks that positions are unique and that time never decreases as positions increase.
func (v *Validator) validateOrder(h *model.History) error {
	// Pack each stamp into an integer for fast sorting. From high bits to low, the integer holds the position, the
	// operation's index, and a bit that is set for returns.
	const indexBits = 27 // enough for 2*opsMax stamps
	v.order = slices.Grow(v.order[:0], 2*len(h.Ops))
	for i := range h.Ops {
		op := &h.Ops[i]
		index := uint64(2 * i)
		v.order = append(v.order, uint64(op.Call.Seq)<<indexBits|index)
		v.order = append(v.order, uint64(op.Return.Seq)<<indexBits|index|1)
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
			return OpError(h, i, fmt.Errorf("position %d is used twice", s.Seq))
		}
		if s.At < last.At {
			return OpError(h, i, fmt.Errorf("the clock goes back from %d ns at position %d to %d ns at position %d",
				last.At, last.Seq, s.At, s.Seq))
		}
		last = s
	}
	return nil
}

// OpError prefixes err with the line number of h.Ops[i], or with the index i if the history was not read from a file.
func OpError(h *model.History, i int, err error) error {
	return fmt.Errorf("%s: %w", location(h, i), err)
}
