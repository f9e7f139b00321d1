package choice

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// AppendText appends draws to dst, one "name value/n" per line. Consecutive equal draws share a line that ends with a
// repeat count:
//
//	net.split 3/8
//	clock.next 0/2 x14
func AppendText(dst []byte, draws []Draw) []byte {
	for i := 0; i < len(draws); {
		d := draws[i]
		run := 1
		for i+run < len(draws) && draws[i+run] == d {
			run++
		}
		dst = append(dst, d.String()...)
		if run > 1 {
			dst = fmt.Appendf(dst, " x%d", run)
		}
		dst = append(dst, '\n')
		i += run
	}
	return dst
}

// ParseText parses the format of [AppendText], skipping empty lines and lines that start with '#'. It accepts at most
// MaxDraws draws. Errors include the line number.
func ParseText(text []byte) ([]Draw, error) {
	// The groups are name, value, n and the optional repeat count.
	drawLine := regexp.MustCompile(`^([a-z0-9.-]{1,64}) (0|[1-9]\d{0,8})/([1-9]\d{0,8})(?: x([1-9]\d{0,8}))?$`)

	var draws []Draw
	number := 0
	for line := range strings.Lines(string(text)) {
		number++
		line = strings.TrimSuffix(line, "\n")
		if line == "" || line[0] == '#' {
			continue
		}

		m := drawLine.FindStringSubmatch(line)
		if m == nil {
			return nil, fmt.Errorf(`choice: line %d: not "name value/n" or "name value/n xcount"`, number)
		}
		value, _ := strconv.Atoi(m[2]) // drawLine has checked the digits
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
	return draws, nil
}
