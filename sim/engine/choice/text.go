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

		dst = append(dst, d.String()...)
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

// AppendLine parses one line of [AppendText], without its newline, and appends its draws to those of the earlier lines.
// A final "zeros N" line expands to N zero Draws. AppendLine returns an error rather than exceed MaxDraws.
func AppendLine(draws []Draw, line string) ([]Draw, error) {
	if len(draws) > 0 && draws[len(draws)-1] == (Draw{}) {
		return nil, errors.New("nothing may follow the final zeros")
	}

	// The patterns guarantee valid numbers.
	var d Draw
	var count int
	if m := drawLine.FindStringSubmatch(line); m != nil {
		d.Name = m[1]
		d.Value, _ = strconv.Atoi(m[2])
		d.N, _ = strconv.Atoi(m[3])
		count, _ = strconv.Atoi(cmp.Or(m[4], "1"))
		if d.Value >= d.N || d.N < 2 {
			return nil, fmt.Errorf("invalid draw %d/%d", d.Value, d.N)
		}
	} else if m := zerosLine.FindStringSubmatch(line); m != nil {
		count, _ = strconv.Atoi(m[1])
	} else {
		return nil, errors.New(`not "name value/n [xcount]" or "zeros count"`)
	}

	if count > MaxDraws-len(draws) {
		return nil, fmt.Errorf("more than %d draws", MaxDraws)
	}
	for range count {
		draws = append(draws, d)
	}
	return draws, nil
}
