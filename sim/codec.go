package sim

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"

	"ticketing/client/wire"
	"ticketing/sim/internal/reference"
)

// frames are valid lines, from a service and from a client, with what writes them.
var frames = [...]struct {
	line    string
	written []byte
}{
	{"E c\n", wire.AppendError(nil, "c", "")},
	{"E c t  t \n", wire.AppendError(nil, "c", []byte("t  t "))},
	{"H 1 c~\n", wire.AppendHello(nil, "c~")},
	{"A k o 0 2147483647\n", wire.AppendAcquire(nil, []byte("k"), "o", 0, wire.MaxLease)},
	{"R k! 18446744073709551615\n", wire.AppendRelease(nil, "k!", 1<<64-1)},
	{"A k! ~o 10000000000000000000 20\n", wire.AppendGranted(nil, "k!", []byte("~o"), 1e19, 20)},
	{"T k o\n", wire.AppendTimedOut(nil, "k", "o")},
	{"B k o\n", wire.AppendBusy(nil, "k", "o")},
	{"R k 9\n", wire.AppendReleased(nil, "k", 9)},
	{"N k 10\n", wire.AppendNotFound(nil, "k", 10)},
	{"M n:1\n", wire.AppendMoved(nil, "n:1")},
	{"L n:1\n", wire.AppendNotice(nil, "n:1")},
}

// checkCodec says how the codec writes or reads a line in another way than the protocol says, or nothing.
func checkCodec() (facts []string) {
	c := codec{errors: map[string]bool{}}
	try := func(line string) {
		if facts == nil {
			facts = c.misread([]byte(line))
		}
	}
	for _, f := range frames {
		if string(f.written) != f.line {
			facts := fmt.Sprintf("the client writes: %q\nthe protocol asks for: %q", f.written, f.line)
			return strings.Split(facts, "\n")
		}
		for i := range f.line {
			try(f.line[:i])
			try(f.line[:i] + f.line[i+1:])
			try(f.line[:i] + "\x7f" + f.line[i+1:])
			try(f.line[:i] + " " + f.line[i:])
			try(f.line[:i] + "0" + f.line[i:])
		}
	}
	for line := range strings.FieldsSeq("Z Zk @ [ a AB R_k_100000000000000000001 Z_k @_k [_k a_k_o_1_1 AB_k_o_1_1") {
		try(strings.ReplaceAll(line, "_", " ") + "\n")
	}
	for _, size := range [...]int{200, 255, 800, 1017, 1019, 1023, 1024} {
		for _, form := range strings.Split("E c %s\n|E %s\n|R %s 1\n|A k %s 1 1\n|M %s\n|H 1 %s\n|%s", "|") {
			try(fmt.Sprintf(form, strings.Repeat("x", size)))
			try(fmt.Sprintf(form, strings.Repeat("x", size+1)))
		}
	}
	return facts
}

// codec has the values that the parsers fill again and again.
type codec struct {
	errors  map[string]bool // their texts
	reply   wire.Reply
	request wire.Request
	frame   reference.Frame
}

// misread compares the parsers of the client with the reader of the specification, which is another program. It says
// how they differ, or nothing.
func (c *codec) misread(line []byte) []string {
	valid := c.frame.ReadReply(line)
	n, err := wire.ParseReply(line, &c.reply)
	r := &c.reply
	if facts := c.compare("reply", line, valid, err, reference.Frame{Op: reference.Op(r.Op), Key: r.Key, Owner: r.Owner,
		Word: append(r.Addr, r.Code...), Token: r.Token, Lease: r.Lease, Length: n}); facts != nil {
		return facts
	}
	text := ""
	if n > 0 && r.Op == wire.OpError {
		text = strings.TrimPrefix(string(line[2+len(r.Code):n-1]), " ")
	}
	if n > 0 && string(r.Text) != text {
		return []string{fmt.Sprintf("the client reads the text %q in %q", r.Text, line)}
	}
	valid = c.frame.ReadRequest(line)
	n, err = wire.ParseRequest(line, &c.request)
	q := &c.request
	return c.compare("request", line, valid, err, reference.Frame{Op: reference.Op(q.Op), Key: q.Key, Owner: q.Owner,
		Word: q.Credential, Token: q.Token, Wait: q.Wait, Lease: q.Lease, Length: n})
}

// compare says how what the client made of a line differs from what c.frame has of it, or nothing.
func (c *codec) compare(what string, line []byte, valid bool, err error, parsed reference.Frame) []string {
	did, right := "", ""
	switch {
	case valid && err == nil && parsed.Length == 0 && c.frame.Length == 0: // the line is not complete
	case valid:
		right = describe(&c.frame)
	case !bytes.Contains(line[:min(len(line), wire.MaxFrame)], []byte("\n")):
		right = wire.KindOversized.String()
	case c.frame.Length > 0 && c.frame.Op == reference.OpNone && (line[1] == ' ' || line[1] == '\n'):
		right = wire.KindUnknown.String()
	default:
		right = wire.KindMalformed.String()
	}
	if err == nil && right != "" {
		did = describe(&parsed)
	} else if err != nil {
		c.errors[err.Error()] = true
		did = "an error that is wrong itself, or shows a part of the frame"
		if e, ok := err.(*wire.Error); ok && parsed.Length == 0 && len(c.errors) <= errorTexts {
			did = e.Kind.String()
		}
	}
	if did == right {
		return nil
	}
	facts := fmt.Sprintf("a %s of %d bytes is read: %q\nthe client takes it for: %s\nthe protocol asks for: %s",
		what, len(line), line, did, right)
	return strings.Split(regexp.MustCompile("x{9,}").ReplaceAllString(facts, "x…x"), "\n")
}

// errorTexts is how many texts the errors of the parsers have: none has a byte of a frame (rule redact).
const errorTexts = 14

// without leaves out the fields that a frame lacks.
var without = strings.NewReplacer(`, key ""`, "", `, owner ""`, "", `, word ""`, "", ", token 0", "", ", wait 0 ms", "",
	", lease 0 ms", "")

// describe says what a valid frame has.
func describe(f *reference.Frame) string {
	if f.Length == 0 {
		return "the beginning of a line"
	}
	return without.Replace(fmt.Sprintf("a valid frame of %d bytes: %v, key %q, owner %q, word %q, token %d, "+
		"wait %d ms, lease %d ms", f.Length, wire.Op(f.Op), f.Key, f.Owner, f.Word, f.Token, f.Wait, f.Lease))
}
