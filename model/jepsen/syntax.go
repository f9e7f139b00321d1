package jepsen

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"strings"
)

// Limits of one event.
const (
	depthMax      = 100
	eventBytesMax = 4 << 20
)

// A value is a scalar or a collection. The zero value is nil.
type value struct {
	form  form
	text  string  // a scalar, without the quotes of a string or the colon of a keyword
	items []value // in a map, keys and values alternate
}

type form uint8

const (
	null form = iota
	scalar
	sequence
	set
	mapping
)

// String returns the text of a scalar, or the items of a collection in brackets.
func (v value) String() string {
	if v.items != nil {
		return fmt.Sprint(v.items)
	}
	return v.text
}

// take removes a field from a map and returns its value, which is nil if there is no such field.
func (v value) take(name string) (field value) {
	for i := 0; v.form == mapping && i < len(v.items); i += 2 {
		if v.items[i].text == name {
			field, v.items[i+1] = v.items[i+1], value{}
			break
		}
	}
	return field
}

// A parser reads what Clojure prints. That is more than EDN: olympos.io/encoding/edn, for example, rejects ##Inf,
// ratios, regular expressions, namespaced maps and the addresses in #object[...].
//
// It reads JSON as EDN in which colons are white space.
type parser struct {
	in    *bufio.Reader
	c     rune // the current byte; eof at the end of the input and after an error
	line  int32
	bytes int // bytes read since the previous event
	json  bool
	err   error
}

const eof = -1

var closers = map[rune]rune{'{': '}', '[': ']', '(': ')'}

// parse calls visit with each event and its first line. It stops at the first error.
func parse(in io.Reader, visit func(event value, line int32) error) error {
	p := parser{in: bufio.NewReader(in), line: 1}
	p.next()
	p.skip(0)
	end := rune(eof)
	if p.c == '[' || p.c == '(' {
		end = closers[p.next()]
	}

	for p.skip(0); p.c != end && p.err == nil; p.skip(0) {
		first := p.line
		p.json = false
		event := p.value(0)
		if p.err != nil {
			break
		}
		if err := visit(event, first); err != nil {
			return fmt.Errorf("line %d: %w", first, err)
		}
		p.bytes = 0
	}

	p.next()
	if p.skip(0); p.c != eof {
		p.fail("%q after the end of the history", p.c)
	}
	return p.err
}

// fail ends the input, and records an error unless there already is one.
func (p *parser) fail(format string, args ...any) {
	if p.err == nil {
		p.err = fmt.Errorf("line %d: %w", p.line, fmt.Errorf(format, args...))
	}
	p.c = eof
}

// next consumes the current byte and returns it.
func (p *parser) next() rune {
	c := p.c
	if c == eof {
		return c
	}

	b, err := p.in.ReadByte()
	p.c = rune(b)
	p.bytes++
	switch {
	case err == io.EOF:
		p.c = eof
	case err != nil:
		p.fail("%w", err)
	case p.bytes > eventBytesMax:
		p.fail("an event of more than %d bytes", eventBytesMax)
	case c == '\n':
		p.line++
	}
	return c
}

// need is like next, but the input must not have ended.
func (p *parser) need() byte {
	if p.c == eof {
		p.fail("the file is truncated: it ends within a collection or string")
	}
	return byte(p.next())
}

// at reports whether the current byte is in chars.
func (p *parser) at(chars string) bool { return strings.ContainsRune(chars, p.c) }

func (p *parser) atSpace() bool { return p.at(" ,\n\r\t\f") || p.json && p.c == ':' }

// skip consumes white space, comments and discarded values.
func (p *parser) skip(depth int) {
	if depth > depthMax {
		p.fail("more than %d levels of nesting", depthMax)
	}
	for {
		switch {
		case p.atSpace():
			p.next()
		case p.c == ';':
			for p.c != eof && !p.at("\n\r") {
				p.next()
			}
		case p.c == '#':
			if ahead, _ := p.in.Peek(1); string(ahead) != "_" {
				return
			}
			p.next()
			p.next()
			p.value(depth + 1)
		default:
			return
		}
	}
}

// value consumes the next value.
func (p *parser) value(depth int) value {
	switch p.skip(depth); p.c {
	case '{':
		return p.collection(mapping, depth)
	case '[', '(':
		return p.collection(sequence, depth)
	case '"':
		return p.quoted()
	case '}', ']', ')':
		p.fail("unexpected %q", p.c)
	case '#':
		p.next()
		switch {
		case p.c == '{':
			return p.collection(set, depth)
		case p.c == '"': // a regular expression
			return p.quoted()
		case !p.at("#'"): // a tag or the namespace of a map, as opposed to ##Inf or #'var
			p.word()
			return p.value(depth + 1)
		}
	}

	word := p.word()
	if word == "nil" || p.json && word == "null" {
		return value{}
	}
	return value{form: scalar, text: strings.TrimPrefix(word, ":")}
}

// word consumes a number, symbol, keyword or character.
func (p *parser) word() string {
	text := append(make([]byte, 0, 32), p.need())
	if text[0] == '\\' {
		text = append(text, p.need())
	}
	for p.c != eof && !p.atSpace() && !p.at(`;{}[]()"\`) {
		text = append(text, p.need())
	}
	return string(text)
}

// quoted consumes a string.
func (p *parser) quoted() value {
	text := []byte{p.need()}
	for p.c != '"' && p.err == nil {
		if p.c == '\\' {
			text = append(text, p.need())
		}
		text = append(text, p.need())
	}

	s := string(text[1:])
	text = append(text, p.need())
	if strings.Contains(s, `\`) {
		_ = json.Unmarshal(text, &s) // a string with escapes that JSON lacks stays as it is
	}
	return value{form: scalar, text: s}
}

// collection consumes a collection, from its opening bracket on.
func (p *parser) collection(f form, depth int) value {
	v := value{form: f}
	end := closers[p.next()]
	p.skip(depth)
	if depth == 0 {
		p.json = p.c == '"' // the keys of an EDN event are keywords
	}
	for ; p.c != end && p.err == nil; p.skip(depth) {
		v.items = append(v.items, p.value(depth+1))
	}
	if f == mapping && len(v.items)%2 != 0 {
		p.fail("a map has a key without a value")
	}
	p.next()
	return v
}
