package choice

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// MaxPicks bounds the picks that ParseText reads.
const MaxPicks = 1 << 20

// AppendText appends picks as text, one in each line: name, answer and number of answers. Equal picks in a row share a
// line that ends with their number:
//
//	net.split 3/8
//	clock.next 0/2 x14
func AppendText(dst []byte, picks []Draw) []byte {
	for i := 0; i < len(picks); {
		p, run := picks[i], 1
		for i+run < len(picks) && picks[i+run] == p {
			run++
		}
		dst = fmt.Appendf(dst, "%s %d/%d", p.Name, p.Value, p.N)
		if run > 1 {
			dst = fmt.Appendf(dst, " x%d", run)
		}
		dst = append(dst, '\n')
		i += run
	}
	return dst
}

// ParseText reads the text of AppendText. It skips empty lines and lines that begin with '#'. An error names the line.
func ParseText(text []byte) ([]Draw, error) {
	// A line has a name, an answer, the number of answers, and how often it is repeated.
	pickLine := regexp.MustCompile(`^([a-z0-9.-]{1,64}) (0|[1-9]\d{0,8})/([1-9]\d{0,8})(?: x([1-9]\d{0,8}))?$`)
	var picks []Draw
	number := 0
	for line := range strings.Lines(string(text)) {
		number++
		line = strings.TrimSuffix(line, "\n")
		if line == "" || line[0] == '#' {
			continue
		}
		m := pickLine.FindStringSubmatch(line)
		if m == nil {
			return nil, fmt.Errorf(`choice: line %d: not "name answer/n" or "name answer/n xcount"`, number)
		}
		answer, _ := strconv.Atoi(m[2]) // pickLine has checked the digits
		n, _ := strconv.Atoi(m[3])
		run := 1
		if m[4] != "" {
			run, _ = strconv.Atoi(m[4])
		}
		if answer >= n || n < 2 || run > MaxPicks-len(picks) {
			return nil, fmt.Errorf("choice: line %d: answer %d of %d, or too many picks", number, answer, n)
		}
		for range run {
			picks = append(picks, Draw{m[1], n, answer})
		}
	}
	return picks, nil
}
