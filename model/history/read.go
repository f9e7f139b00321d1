package history

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strings"

	"ticketing/model"
)

// lineMax is the maximum length of a line in bytes, including its newline.
const lineMax = 4096

// version is the only supported version of the format.
const version = 1

// wrongEncodings lists the magic bytes of unsupported file encodings, with advice for the user.
var wrongEncodings = []struct{ magic, advice string }{
	{"\x1f\x8b", "the file is compressed with gzip: decompress it first"},
	{"\xff\xfe", "the file is in UTF-16: convert it to UTF-8"},
	{"\xfe\xff", "the file is in UTF-16: convert it to UTF-8"},
	{"\xef\xbb\xbf", "the file begins with a byte order mark (BOM): remove these 3 bytes"},
}

// Read parses a history file. Errors have the form "line N: reason" and wrap any underlying I/O error. Read does not
// check that the operations are consistent; use a [Validator] for that.
func Read(in io.Reader) (*model.History, error) {
	lines := bufio.NewReaderSize(in, lineMax)
	start, _ := lines.Peek(3)
	for _, e := range wrongEncodings {
		if strings.HasPrefix(string(start), e.magic) {
			return nil, fmt.Errorf("line 1: %s", e.advice)
		}
	}

	r := reader{keys: map[string]int32{}}
	for line := int32(1); ; line++ {
		text, err := readLine(lines)
		if err == io.EOF {
			break
		}
		if text != "" && text[0] != '#' {
			err = r.add(text, line)
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", line, err)
		}
	}
	if r.history == nil {
		return nil, errors.New("line 1: empty file, not a ticketing history")
	}
	return r.history, nil
}

// readLine returns the next line without its newline.
func readLine(in *bufio.Reader) (string, error) {
	b, err := in.ReadSlice('\n')
	switch {
	case err == bufio.ErrBufferFull || len(b) > lineMax: // the caller may have supplied a larger buffer
		return "", fmt.Errorf("longer than %d bytes", lineMax)
	case err == io.EOF && len(b) > 0:
		return "", errors.New("the file ends in the middle of the line")
	case err != nil:
		return "", err
	case len(b) > 1 && b[len(b)-2] == '\r':
		return "", errors.New("ends with CRLF, want LF alone")
	}
	return string(b[:len(b)-1]), nil
}

// A reader builds a history line by line.
type reader struct {
	history *model.History   // nil until the header has been read
	keys    map[string]int32 // index of each key in history.Keys
}

// add parses a line that is neither empty nor a comment, and adds its content to the history.
func (r *reader) add(text string, line int32) error {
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
		op.Line = line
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
