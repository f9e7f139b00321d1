package history

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"ticketing/model"
)

// A record holds the fields of one line in either format: a header, a key, an operation or a taint.
type record struct {
	version uint32
	header  model.Header
	key     string
	op      model.Op
	token   string // left unparsed, because its meaning depends on the header
	taint   *uint64
}

// blankOp is an operation in which no field has been set. The zero Op will not do, because 0@0 is a valid stamp.
var blankOp = model.Op{Call: model.Always, Return: model.Always}

// parseRecord parses a non-empty line. With an error, it returns the fields that it has parsed so far.
func parseRecord(text string) (r record, err error) {
	r.op = blankOp
	if text[0] != '{' {
		err = r.parseText(text)
	} else if !r.parseCompactJSON(text) {
		r = record{op: blankOp}
		err = r.parseJSON(text)
	}
	return r, err
}

func (r *record) hasOp() bool { return r.op != blankOp || r.token != "" }

// missingField returns the name of a required field that r lacks, or "".
func (r *record) missingField() string {
	switch {
	case r.key == "":
		return "key"
	case !r.hasOp():
		return ""
	case r.op.Kind == 0:
		return "op"
	case r.op.Outcome == 0:
		return "outcome"
	case r.op.Call == blankOp.Call:
		return "call"
	case r.op.Return == blankOp.Return && r.op.Outcome != model.Indeterminate:
		return "return"
	}
	return ""
}

// set parses value into the field with the given JSON name.
func (r *record) set(name, value string) error {
	ok := true
	want := "a number in its range"
	switch name {
	case "ticketing-history":
		if ok = parseNumber(&r.version, value); ok && r.version != version {
			return fmt.Errorf("version %d of the format, want %d", r.version, version)
		}
	case "drift_ppm":
		ok = parseNumber(&r.header.DriftPPM, value)
	case "uncertainty_nanos":
		ok = parseNumber(&r.header.UncertaintyNanos, value)
	case "lane_recorded":
		r.header.LaneRecorded = value == "recorded" || value == "true"
		ok = r.header.LaneRecorded || value == "unrecorded" || value == "false"
		want = "recorded or unrecorded"
	case "tokens":
		r.header.Tokens = value
	case "timeouts":
		r.header.CheckTimeouts = value == "checked"
		ok = r.header.CheckTimeouts || value == "unchecked"
		want = "checked or unchecked"
	case "key":
		r.key = value
	case "taint":
		r.taint = new(uint64)
		ok = parseNumber(r.taint, value)
	case "op":
		ok = parseEnum(&r.op.Kind, model.Renew, value)
		want = "acquire, release or renew"
	case "outcome":
		ok = parseEnum(&r.op.Outcome, model.Renewed, value)
		want = "an outcome, such as granted"
	case "client":
		ok = parseNumber(&r.op.Client, strings.TrimPrefix(value, "c"))
	case "call":
		ok = parseStamp(&r.op.Call, value)
		want = "a position and nanoseconds"
	case "return":
		ok = parseStamp(&r.op.Return, value)
		want = "a position and nanoseconds"
	case "tries":
		ok = parseNumber(&r.op.Tries, value)
	case "lane":
		r.op.Lane = value == "true"
	case "wait":
		ok = parseNumber(&r.op.Wait, value)
	case "lease":
		ok = parseLease(&r.op.Lease, value)
		want = "milliseconds, none or unknown"
	case "token":
		r.token = cmp.Or(value, absent)
	default:
		return fmt.Errorf("unknown field %q", name)
	}
	if !ok {
		return fmt.Errorf("%q is %.40q, want %s", name, value, want)
	}
	return nil
}

// parseNumber parses a decimal integer and reports whether it fits in T.
func parseNumber[T int32 | int64 | uint8 | uint32 | uint64](value *T, text string) bool {
	if strings.HasPrefix(text, "-") {
		n, err := strconv.ParseInt(text, 10, 64)
		*value = T(n)
		return err == nil && int64(*value) == n && *value < 0
	}
	n, err := strconv.ParseUint(text, 10, 64)
	*value = T(n)
	return err == nil && uint64(*value) == n && *value >= 0
}

type enum interface {
	~uint8
	fmt.Stringer
}

// parseEnum finds the constant in 1..last whose name is text.
func parseEnum[T enum](value *T, last T, text string) bool {
	for v := T(1); v <= last; v++ {
		if v.String() == text {
			*value = v
			return true
		}
	}
	return false
}

func parseLease(lease *uint32, text string) bool {
	switch text {
	case "none":
		*lease = model.LeaseNone
	case "unknown":
		*lease = model.LeaseUnknown
	default:
		return parseNumber(lease, text)
	}
	return true
}

// parseStamp parses "5@1000", "[5,1000]" or "-".
func parseStamp(s *model.Stamp, text string) bool {
	if text == absent {
		*s = model.Never
		return true
	}
	seq, at, ok := strings.Cut(text, "@")
	if strings.HasPrefix(text, "[") && strings.HasSuffix(text, "]") {
		seq, at, ok = strings.Cut(text[1:len(text)-1], ",")
	}
	return ok && parseNumber(&s.Seq, seq) && parseNumber(&s.At, strings.TrimLeft(at, " "))
}
