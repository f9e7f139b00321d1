package history

import (
	"fmt"
	"strconv"
	"strings"

	"ticketing/model"
)

// A parser consumes the words of one line from left to right. It remembers the first error, so callers can parse a
// whole line and then check for errors once by calling end. Values returned after an error are meaningless.
//
// Several methods take a "what" parameter, which describes the expected word in error messages.
type parser struct {
	rest string // the words that have not been consumed
	err  error
}

// fail records err unless an error is already recorded. A nil err has no effect.
func (p *parser) fail(err error) {
	if p.err == nil {
		p.err = err
	}
}

// end returns the first error on the line. Unconsumed words count as an error.
func (p *parser) end() error {
	if p.rest != "" {
		p.fail(fmt.Errorf("%.40q, want the end of the line", p.rest))
	}
	return p.err
}

// word consumes and returns the next word.
func (p *parser) word(what string) (word string) {
	word, p.rest, _ = strings.Cut(p.rest, " ")
	if word == "" {
		p.fail(fmt.Errorf("%q is missing", what))
	}
	return word
}

// accept consumes the given words if they come next, and reports whether they did.
func (p *parser) accept(words string) bool {
	after, ok := strings.CutPrefix(p.rest, words)
	if !ok || after != "" && after[0] != ' ' {
		return false
	}
	p.rest = strings.TrimPrefix(after, " ")
	return true
}

// expect consumes the given word, which must come next.
func (p *parser) expect(want string) {
	if word := p.word(want); word != want {
		p.fail(fmt.Errorf("%.40q, want %q", word, want))
	}
}

// unsigned consumes a decimal number that fits in the given number of bits.
func (p *parser) unsigned(what string, bits int) uint64 {
	word := p.word(what)
	n, err := strconv.ParseUint(word, 10, bits)
	if err != nil {
		p.fail(fmt.Errorf("%q is %.40q, want a number in range", what, word))
	}
	return n
}

// named consumes a name and the unsigned number after it, such as "lease 3000".
func (p *parser) named(name string, bits int) uint64 {
	p.expect(name)
	return p.unsigned(name, bits)
}

// client consumes a word such as "c3".
func (p *parser) client() int32 {
	word := p.word("client")
	n, err := strconv.ParseInt(strings.TrimPrefix(word, "c"), 10, 32)
	if err != nil {
		p.fail(fmt.Errorf(`"client" is %.40q, want c followed by a number`, word))
	}
	return int32(n)
}

// stamp consumes a word such as "5@1000".
func (p *parser) stamp(what string) model.Stamp {
	word := p.word(what)
	position, nanos, _ := strings.Cut(word, "@")
	seq, seqErr := strconv.ParseInt(position, 10, 64)
	at, atErr := strconv.ParseInt(nanos, 10, 64)
	if seqErr != nil || atErr != nil {
		p.fail(fmt.Errorf("%q is %.40q, want a position and nanoseconds", what, word))
	}
	return model.Stamp{Seq: seq, At: at}
}

// outcome consumes the name of an outcome.
func (p *parser) outcome() model.Outcome {
	word := p.word("outcome")
	for o := model.Granted; o <= model.NotFound; o++ {
		if o.String() == word {
			return o
		}
	}
	p.fail(fmt.Errorf(`"outcome" is %.40q, want an outcome, such as granted`, word))
	return 0
}
