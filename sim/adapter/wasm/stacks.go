package wasm

import (
	"fmt"
	"regexp"
	"strings"

	"ticketing/sim/adapter/internal/clientlog"
)

// stackLinesMax limits the number of lines Stacks returns.
const stackLinesMax = 1000

// Patterns for parsing Go stack traces.
var (
	// goroutineID matches the parts of a header that differ between goroutines with identical stacks.
	goroutineID = regexp.MustCompile(`^goroutine \d+ [^[]*|, \d+ minutes`)
	// noClientCode matches what compactFrames leaves of a goroutine that is not running client code.
	noClientCode = regexp.MustCompile(`^\n*(  created by .*\n*)?$`)
	stackFrame   = regexp.MustCompile(`(?m)^(\S+)\(.*\)\n\t(\S+:\d+).*$`)
	creatorFrame = regexp.MustCompile(`(?m)^created by (\S+).*\n\t(\S+:\d+).*$`)
	runtimeFunc  = regexp.MustCompile(
		`^(panic$|_cgoexp_|runtime\.|internal/|sync\.|` + regexp.QuoteMeta(guestPackage) + `\.)`)
)

// Stacks implements [adapter.StackDumper].
func (c *client) Stacks() []string {
	m := c.machine
	if m == nil || m.crashed {
		return nil
	}
	// An empty message requests a stack dump. Allow enough fuel to dump thousands of goroutines.
	m.message, m.err = nil, nil
	if m.call(m.stepFn, bootFuel, 0) != nil {
		return nil
	}
	return stackLines(m.stacks)
}

// stackLines condenses runtime.Stack output to at most stackLinesMax lines, plus a marker if it was truncated. It
// merges goroutines with identical stacks and omits those that are not running client code. The result is never nil.
func stackLines(dump string) []string {
	var stacks []string
	counts := map[string]int{}
	for goroutine := range strings.SplitSeq(dump, "\n\n") {
		header, frames, _ := strings.Cut(goroutine, "\n")
		if frames = compactFrames(frames); noClientCode.MatchString(frames) {
			continue
		}
		stack := goroutineID.ReplaceAllString(header, "") + "\n" + strings.TrimRight(frames, "\n")
		if counts[stack]++; counts[stack] == 1 {
			stacks = append(stacks, stack)
		}
	}

	all := []string{}
	for _, stack := range stacks {
		subject := "1 goroutine "
		if n := counts[stack]; n > 1 {
			subject = fmt.Sprint(n, " goroutines ")
		}
		for _, line := range lines(subject + stack) {
			all = append(all, clientlog.Printable(line))
		}
	}
	if len(all) > stackLinesMax {
		return append(all[:stackLinesMax], fmt.Sprintf("[lines omitted: %d]", len(all)-stackLinesMax))
	}
	return all
}

// compactFrames rewrites each stack frame in text as a single line. Frames in the runtime and package guest become
// empty lines.
func compactFrames(text string) string {
	compact := func(text string, pattern *regexp.Regexp, prefix string) string {
		return pattern.ReplaceAllStringFunc(text, func(frame string) string {
			match := pattern.FindStringSubmatch(frame)
			if runtimeFunc.MatchString(match[1]) {
				return ""
			}
			return prefix + match[1] + ", " + match[2]
		})
	}
	return compact(compact(text, stackFrame, "  at "), creatorFrame, "  created by ")
}
