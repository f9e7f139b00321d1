package history

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"ticketing/model"
	"ticketing/model/textfile"
)

// version is the only supported version of the format.
const version = 1

// format allows the longest line that [WriteText] writes, for each of the most operations that a history can have.
var format = textfile.Format{BytesMax: 512 * opsMax, NeedsNewline: true}

// Read parses a history file. Errors have the form "line N: reason" and wrap any underlying I/O error. Read does not
// check that the operations are consistent; use a [Validator] for that.
func Read(in io.Reader) (*model.History, error) {
	r := reader{keys: map[string]int32{}}
	if err := format.Read(in, r.add); err != nil {
		return nil, err
	}
	if r.history == nil {
		return nil, errors.New("line 1: empty file, not a ticketing history")
	}
	return r.history, nil
}

// A reader builds a history line by line.
type reader struct {
	history *model.History   // nil until the header has been read
	keys    map[string]int32 // index of each key in history.Keys
}

// add parses a line that is not blank, and adds its content to the history.
func (r *reader) add(text string, line int) error {
	if text[0] == '#' {
		return nil
	}
	p := &parser{rest: text}
	if r.history == nil {
		r.history = &model.History{Header: readHeader(p)}
		return p.end()
	}

	h := r.history
	switch first := p.word("first word"); first {
	case "key":
		r.readKey(p)
	case "taint":
		key := r.readKey(p)
		h.Taints = append(h.Taints, model.Taint{Key: key, Token: p.unsigned("token", 64)})
	case "acquire", "release":
		if len(h.Ops) == opsMax {
			return errTooManyOps
		}
		op := r.readCall(p)
		op.Line = int32(line)
		if first == "acquire" {
			readAcquire(p, &op)
		} else {
			readRelease(p, &op)
		}
		h.Ops = append(h.Ops, op)
	case "ticketing-history":
		return errors.New("duplicate header")
	default:
		return fmt.Errorf("%.40q, want acquire, release, key or taint", first)
	}
	return p.end()
}

func readHeader(p *parser) (h model.Header) {
	if !p.accept("ticketing-history") {
		p.fail(fmt.Errorf("not a ticketing history header: %.40q", p.rest))
	}
	if v := p.unsigned("version", 32); v != version {
		p.fail(fmt.Errorf("format version %d, want %d", v, version))
	}
	h.DriftPPM = uint32(p.named("drift", 32))
	p.expect("lane")
	if !p.accept("unrecorded") {
		p.expect("recorded")
		h.LaneRecorded = true
	}
	h.CheckTimeouts = p.accept("timeouts checked")
	p.fail(validateHeader(&h))
	return h
}

// readCall reads the fields common to all operations, such as "c3 printer 5@1000 9@2000".
func (r *reader) readCall(p *parser) (op model.Op) {
	op.Client = p.client()
	op.Key = r.readKey(p)
	op.Call = p.stamp("call")
	op.Return = p.stamp("return")
	return op
}

// readAcquire reads the rest of an acquire: "wait 100 busy", or "wait 100 granted 7 lease 3000 written 50 valid 2999".
func readAcquire(p *parser, op *model.Op) {
	op.Kind = model.Acquire
	op.Wait = uint32(p.named("wait", 32))
	op.Outcome = p.outcome()
	if p.rest != "" {
		op.Token = p.unsigned("token", 64)
		op.Lease = uint32(p.named("lease", 32))
	}
	if p.accept("written") {
		op.WriteDelay = int64(p.unsigned("written", 63))
	}
	if p.accept("valid") {
		op.Validity = uint32(p.unsigned("valid", 32))
	}
}

// readRelease reads the rest of a release: "token 7 tries 1 released", or "token 7 tries 1 lane released".
func readRelease(p *parser, op *model.Op) {
	op.Kind = model.Release
	op.Token = p.named("token", 64)
	op.Attempts = uint8(p.named("tries", 8))
	op.Lane = p.accept("lane")
	op.Outcome = p.outcome()
}

// readKey reads a key and returns its index, adding the key to the history if it is new.
func (r *reader) readKey(p *parser) int32 {
	key := p.word("key")
	if i, ok := r.keys[key]; ok {
		return i
	}
	p.fail(validateKey(key))

	i := int32(len(r.history.Keys))
	key = strings.Clone(key) // do not retain the whole line
	r.history.Keys = append(r.history.Keys, key)
	r.keys[key] = i
	return i
}
