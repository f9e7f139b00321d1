package apptest

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"reflect"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"

	"ticketing/client"
	"ticketing/sim/tool/display"
)

// processLabel is the pprof label with the ID of the process that started a goroutine.
const processLabel = "process"

// A goroutine is one entry of a stack dump, which is the only way to learn a goroutine's state, bubble and labels.
type goroutine struct {
	state   string // such as "running" or "chan receive (durable)"
	bubble  string // the number of its synctest bubble, or ""
	process int    // the value of processLabel, or -1
	stack   string
}

var (
	header = regexp.MustCompile(`^goroutine [^[]*\[([^],]*)[^]]*?(?:, synctest bubble (\d+))?\]` +
		`(?:.*[{ ]` + processLabel + `: (\d+))?`)
	frame = regexp.MustCompile(`(?m)^(\S+)\(.*\)\n\t(.*:\d+)`)
)

func parseGoroutine(text string) goroutine {
	first, stack, _ := strings.Cut(text, "\n")
	g := goroutine{process: -1, stack: stack}
	if m := header.FindStringSubmatch(first); m != nil {
		g.state, g.bubble = m[1], m[2]
		g.process, _ = strconv.Atoi(cmp.Or(m[3], "-1"))
	}
	return g
}

func currentGoroutine() goroutine { return parseGoroutine(string(debug.Stack())) }

// allGoroutines returns every goroutine but the caller's, as far as they fit in 64 MiB.
func allGoroutines() (all []goroutine) {
	var dump []byte
	for size := 256 << 10; len(dump) == cap(dump) && size <= 64<<20; size *= 4 {
		dump = make([]byte, size)
		dump = dump[:runtime.Stack(dump, true)]
	}
	for text := range strings.SplitSeq(string(dump), "\n\n") {
		all = append(all, parseGoroutine(text))
	}
	return all[1:]
}

func goroutinesOf(bubble string, all []goroutine) []goroutine {
	return slices.DeleteFunc(slices.Clone(all), func(g goroutine) bool { return g.bubble != bubble })
}

// plumbing lists the prefixes of the functions that do not show where a program is.
var plumbing = []string{
	"runtime", "panic", "internal/", "sync.", "time.", "context.", "testing", "github.com/stretchr/testify/",
	reflect.TypeFor[client.Options]().PkgPath(), reflect.TypeFor[Options]().PkgPath(),
}

// framesMax is how many frames of a stack a report shows.
const framesMax = 4

// place lists up to n lines of the program that g is in, the innermost first. It returns "" if there are none.
func (g goroutine) place(n int) string {
	var lines []string
	for _, m := range frame.FindAllStringSubmatch(g.stack, -1) {
		function, line := m[1], m[2]
		isPlumbing := slices.ContainsFunc(plumbing, func(p string) bool { return strings.HasPrefix(function, p) })
		if len(lines) < n && (!isPlumbing || strings.Contains(line, "_test.go:")) {
			lines = append(lines, path.Base(line))
		}
	}
	return strings.Join(lines, ", from ")
}

// placesMax is how many different places describe lists.
const placesMax = 8

// describe lists where the program's goroutines are.
func describe(goroutines []goroutine) string {
	counts := map[string]int{}
	for _, g := range goroutines {
		if place := g.place(framesMax); place != "" {
			counts[fmt.Sprintf("at %s (%s)", place, strings.TrimSuffix(g.state, " (durable)"))]++
		}
	}

	var text string
	for i, place := range slices.Sorted(maps.Keys(counts)) {
		if i == placesMax {
			return text + fmt.Sprintf("    and goroutines at %s\n", display.Plural(len(counts)-i, "more place"))
		}
		text += fmt.Sprintf("    %s %s\n", display.Plural(counts[place], "goroutine"), place)
	}
	return text
}
