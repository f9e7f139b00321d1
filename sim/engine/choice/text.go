package choice

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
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

// ParseText parses the output of [AppendText], skipping empty lines and lines that start with '#'. A final "zeros N"
// line expands to N zero Draws. ParseText accepts at most MaxDraws draws. Errors include the line number.
func ParseText(text []byte) ([]Draw, error) {
	// The capture groups are the name, the value, n and the optional repeat count.
	drawLine := regexp.MustCompile(`^([a-z0-9.-]{1,64}) (0|[1-9]\d{0,8})/([1-9]\d{0,8})(?: x([1-9]\d{0,8}))?$`)
	zerosLine := regexp.MustCompile(`^zeros ([1-9]\d{0,8})$`)

	var draws []Draw
	zeros := 0
	number := 0
	for line := range strings.Lines(string(text)) {
		number++
		line = strings.TrimSuffix(line, "\n")
		if line == "" || line[0] == '#' {
			continue
		}
		if zeros > 0 {
			return nil, fmt.Errorf("choice: line %d: nothing may follow the final zeros", number)
		}

		if m := zerosLine.FindStringSubmatch(line); m != nil {
			if zeros, _ = strconv.Atoi(m[1]); zeros > MaxDraws-len(draws) { // the regexp guarantees a valid number
				return nil, fmt.Errorf("choice: line %d: too many draws", number)
			}
			continue
		}

		m := drawLine.FindStringSubmatch(line)
		if m == nil {
			return nil, fmt.Errorf(`choice: line %d: not "name value/n [xcount]" or "zeros count"`, number)
		}
		value, _ := strconv.Atoi(m[2]) // the regexp guarantees a valid number
		n, _ := strconv.Atoi(m[3])
		run := 1
		if m[4] != "" {
			run, _ = strconv.Atoi(m[4])
		}
		if value >= n || n < 2 || run > MaxDraws-len(draws) {
			return nil, fmt.Errorf("choice: line %d: invalid draw %d/%d, or too many draws", number, value, n)
		}

		for range run {
			draws = append(draws, Draw{Name: m[1], N: n, Value: value})
		}
	}
	return append(draws, make([]Draw, zeros)...), nil
}
