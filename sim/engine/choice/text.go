package choice

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strconv"
)

// AppendText appends the text encoding of draws to dst. Each line has the form "name value/n", followed by a repeat
// count if the same draw occurs several times in a row.
//
// To save space, the encoding leaves out details that a [Replay] does not need. [Scenario] draws with value 0 are
// omitted, and the zeros at the end of the recording are reduced to a count. For example:
//
//	scenario.nodes 2/5
//	clock.next 0/2 x14
//	net.split 3/8
//	zeros 120
func AppendText(dst []byte, draws []Draw) []byte {
	scenarioLen := ScenarioDraws(draws)
	end := len(draws)
	for end > scenarioLen && draws[end-1].Value == 0 {
		end--
	}

	for i, run := 0, 0; i < end; i += run {
		d := draws[i]
		for run = 1; i+run < end && draws[i+run] == d; {
			run++
		}
		if i < scenarioLen && d.Value == 0 {
			continue
		}

		dst = d.appendText(dst)
		if run > 1 {
			dst = fmt.Appendf(dst, " x%d", run)
		}
		dst = append(dst, '\n')
	}

	if end < len(draws) {
		dst = fmt.Appendf(dst, "zeros %d\n", len(draws)-end)
	}
	return dst
}

var (
	// The capture groups are the name, the value, n and the optional repeat count.
	drawLine  = regexp.MustCompile(`^([a-z0-9.-]{1,64}) (0|[1-9]\d{0,8})/([1-9]\d{0,8})(?: x([1-9]\d{0,8}))?$`)
	zerosLine = regexp.MustCompile(`^zeros ([1-9]\d{0,8})$`)
)

// A Parser reads the text of [AppendText], line by line. The zero value is ready to use.
type Parser struct {
	Draws []Draw // the draws of the lines so far

	// parsed avoids matching a pattern again, because a million lines have only a few hundred distinct texts.
	parsed map[string]repeatedDraw
}

// parsedMax limits the size of Parser.parsed, because every line of a damaged file may differ.
const parsedMax = 1 << 14

// A repeatedDraw is the content of one line.
type repeatedDraw struct {
	Draw
	count int
}

// Add parses one line, without its newline. A final "zeros N" line expands to N zero Draws. Add returns an error rather
// than exceed MaxDraws.
func (p *Parser) Add(line string) (err error) {
	if len(p.Draws) > 0 && p.Draws[len(p.Draws)-1] == (Draw{}) {
		return errors.New("nothing may follow the final zeros")
	}

	d, ok := p.parsed[line]
	if !ok {
		if d, err = parseLine(line); err != nil {
			return err
		}
		if p.parsed == nil {
			p.parsed = map[string]repeatedDraw{}
		}
		if len(p.parsed) < parsedMax {
			p.parsed[line] = d
		}
	}

	if d.count > MaxDraws-len(p.Draws) {
		return fmt.Errorf("more than %d draws", MaxDraws)
	}
	for range d.count {
		p.Draws = appendDraw(p.Draws, d.Draw)
	}
	return nil
}

func parseLine(line string) (d repeatedDraw, err error) {
	// The patterns guarantee valid numbers.
	if m := drawLine.FindStringSubmatch(line); m != nil {
		d.Name = m[1]
		d.Value, _ = strconv.Atoi(m[2])
		d.N, _ = strconv.Atoi(m[3])
		d.count, _ = strconv.Atoi(cmp.Or(m[4], "1"))
		if d.Value >= d.N || d.N < 2 {
			return d, fmt.Errorf("invalid draw %d/%d", d.Value, d.N)
		}
	} else if m := zerosLine.FindStringSubmatch(line); m != nil {
		d.count, _ = strconv.Atoi(m[1])
	} else {
		return d, errors.New(`not "name value/n [xcount]" or "zeros count"`)
	}
	return d, nil
}
