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

const (
	version = 1   // the only supported version of both formats
	absent  = "-" // stands for a missing token or return
)

var errNoHeader = errors.New("not the header of a ticketing history")

// wrongEncodings recognizes unsupported encodings by their first bytes.
var wrongEncodings = []struct{ magic, advice string }{
	{"\x1f\x8b", "the file is compressed with gzip: decompress it first"},
	{"\xff\xfe", "the file is in UTF-16: convert it to UTF-8"},
	{"\xfe\xff", "the file is in UTF-16: convert it to UTF-8"},
	{"\xef\xbb\xbf", "the file begins with a byte order mark (BOM): remove these 3 bytes"},
}

// Read parses a history in either format. Errors have the form "line N: reason" and wrap any error from in.
// Read does not check that the operations are consistent; a [Validator] does.
func Read(in io.Reader) (*model.History, error) {
	lines := bufio.NewReaderSize(in, lineMax)
	start, _ := lines.Peek(3)
	for _, e := range wrongEncodings {
		if strings.HasPrefix(string(start), e.magic) {
			return nil, fmt.Errorf("line 1: %s", e.advice)
		}
	}

	r := reader{keys: map[string]int32{}, tokens: map[string]uint64{}}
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
		return nil, errors.New("line 1: an empty file, not a ticketing history")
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
		return "", errors.New("the file ends within the line")
	case err != nil:
		return "", err
	case len(b) > 1 && b[len(b)-2] == '\r':
		return "", errors.New("ends with CRLF, want LF alone")
	}
	return string(b[:len(b)-1]), nil
}

// A reader builds a history line by line.
type reader struct {
	history *model.History    // nil until the header has been read
	keys    map[string]int32  // index of each key in history.Keys
	lastKey int32             // index of the key that was last looked up
	tokens  map[string]uint64 // number assigned to each opaque token
}

// add parses a line and adds its content to the history.
func (r *reader) add(text string, line int32) error {
	rec, err := parseRecord(text)
	switch {
	case err != nil && strings.IndexByte(text, 0) >= 0:
		return fmt.Errorf("byte %d is NUL", strings.IndexByte(text, 0)+1)
	case err != nil && r.history == nil && rec.version == 0:
		return fmt.Errorf("%w: %w", errNoHeader, err)
	case err != nil:
		return err
	case r.history == nil:
		return r.addHeader(&rec)
	case rec.version != 0 || rec.header != model.Header{}:
		return errors.New("a second header")
	}
	if field := rec.missingField(); field != "" {
		return fmt.Errorf("%q is missing", field)
	}

	key, err := r.keyIndex(rec.key)
	switch {
	case err != nil:
		return err
	case rec.hasOp() && rec.taint != nil:
		return errors.New("an operation and a taint in one line")
	case rec.hasOp():
		rec.op.Key = key
		rec.op.Line = line
		return r.addOp(&rec)
	case rec.taint != nil:
		r.history.Taints = append(r.history.Taints, model.Taint{Token: *rec.taint, Key: key})
	}
	return nil
}

func (r *reader) addHeader(rec *record) error {
	if rec.version == 0 || rec.hasOp() || rec.taint != nil || rec.key != "" {
		return errNoHeader
	}
	r.history = &model.History{Header: rec.header}
	return validateHeader(&rec.header)
}

func (r *reader) addOp(rec *record) (err error) {
	if len(r.history.Ops) == OpsMax {
		return errTooManyOps
	}
	if rec.op.Return == blankOp.Return {
		rec.op.Return = model.Never
	}
	rec.op.Token, err = r.tokenNumber(rec.token)
	r.history.Ops = append(r.history.Ops, rec.op)
	return err
}

// keyIndex returns the index of key, adding it to the history on first mention.
func (r *reader) keyIndex(key string) (int32, error) {
	// Most lines repeat the previous key or use the next one. Trying those avoids cache misses in a huge map.
	h := r.history
	for i := r.lastKey; i <= r.lastKey+1 && int(i) < len(h.Keys); i++ {
		if h.Keys[i] == key {
			r.lastKey = i
			return i, nil
		}
	}
	if i, ok := r.keys[key]; ok {
		r.lastKey = i
		return i, nil
	}

	i := int32(len(h.Keys))
	key = strings.Clone(key) // do not retain the whole line
	h.Keys = append(h.Keys, key)
	r.keys[key] = i
	return i, ValidateKey(key)
}

// tokenNumber converts a token to an Op.Token. Opaque tokens are numbered from 1 in order of appearance.
func (r *reader) tokenNumber(token string) (n uint64, err error) {
	h := r.history
	if token != "" && h.Header.Tokens != model.TokensUnordered {
		if !parseNumber(&n, token) {
			err = fmt.Errorf(`"token" is %.40q, want a number unless the header declares unordered tokens`, token)
		}
		return n, err
	}
	if n = r.tokens[token]; n != 0 || token == "" || token == absent {
		return n, nil
	}

	token = strings.Clone(token)
	h.OpaqueTokens = append(h.OpaqueTokens, token)
	n = uint64(len(h.OpaqueTokens))
	r.tokens[token] = n
	return n, validateWord("token", token)
}
