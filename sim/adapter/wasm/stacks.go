package wasm

import (
	"fmt"
	"regexp"
	"strings"

	"ticketing/sim/adapter/internal/clientlog"
)

// stackLinesMax bounds the result of Stacks.
const stackLinesMax = 1000

// Patterns in the stack traces of the Go runtime.
var (
	goroutineHeader = regexp.MustCompile(`^goroutine \d+ .*?(\[.*\]):\n`)
	waitTime        = regexp.MustCompile(`, \d+ minutes`) // would set apart goroutines that wait in the same place
	stackFrame      = regexp.MustCompile(`(?m)^(\S+)\(.*\)\n\t(\S+:\d+).*$`)
	creatorFrame    = regexp.MustCompile(`(?m)^created by (\S+).*\n\t(\S+:\d+).*$`)
	runtimeFunc     = regexp.MustCompile(
		`^(panic$|_cgoexp_|runtime\.|internal/|sync\.|` + regexp.QuoteMeta(guestPackage) + `\.)`)
)

// Stacks implements [adapter.StackDumper].
func (c *client) Stacks() []string {
	m := c.machine
	if m == nil || m.crashed {
		return nil
	}
	// An empty message asks for the dump. The run is over, so that may take as long as thousands of goroutines need.
	m.message, m.err = nil, nil
	if m.call(m.stepFn, bootFuel, 0) != nil {
		return nil
	}
	return stackLines(m.stacks, stackLinesMax)
}

// stackLines turns a dump of runtime.Stack into at most limit lines, and a note if there are more. Goroutines that wait
// in the same place are listed once, and those that run no code of the client not at all. The result is not nil.
func stackLines(dump string, limit int) []string {
	var stacks []string
	counts := map[string]int{}
	for goroutine := range strings.SplitSeq(dump, "\n\n") {
		header := goroutineHeader.FindStringSubmatch(goroutine)
		if header == nil {
			continue
		}
		frames := compactFrames(goroutine[len(header[0]):])
		if !strings.Contains(frames, "  at ") {
			continue
		}
		stack := waitTime.ReplaceAllString(header[1], "") + ":\n" + strings.TrimRight(frames, "\n")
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
	if len(all) > limit {
		return append(all[:limit], fmt.Sprintf("[lines left out: %d]", len(all)-limit))
	}
	return all
}

// compactFrames puts each stack frame in text on one line. It blanks those of the runtime and of package guest.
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
