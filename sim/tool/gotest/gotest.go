// Package gotest lets a running test read the flags of go test, and write a command that repeats one of its subtests.
package gotest

import (
	"flag"
	"fmt"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"

	"ticketing/sim/tool/display"
)

// Pattern returns the value of the -run flag that selects only the named test.
func Pattern(name string) string {
	return "^" + strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^") + "$"
}

// Selected returns the part of the -run flag that selects among the named test's subtests, without anchors and
// backslashes. It returns "" unless the flag ends with such a part and has no alternatives.
func Selected(test string) string { return selected(flag.Lookup("test.run").Value.String(), test) }

func selected(runFlag, test string) string {
	levels := strings.Split(runFlag, "/")
	isSubtest := strings.Count(runFlag, "/") == strings.Count(test, "/")+1
	hasAlternatives := strings.Contains(strings.ReplaceAll(runFlag, `\|`, ""), "|") // "a|b" may match the whole test.
	if !isSubtest || hasAlternatives {
		return ""
	}
	last := strings.TrimSuffix(strings.TrimPrefix(levels[len(levels)-1], "^"), "$")
	return strings.ReplaceAll(last, `\`, "")
}

// Command returns a go test command that builds this test binary, and runs it with args and [Flags]. The command works
// from any directory in the module.
func Command(args ...string) string {
	return display.ShellCommand("go test", slices.Concat(buildArgs(), args, Flags())...)
}

// Flags returns the command-line flags that could affect what a test does: -short, and the test's own.
func Flags() (args []string) {
	flag.Visit(func(f *flag.Flag) {
		if f.Name == "test.short" || !strings.HasPrefix(f.Name, "test.") {
			args = append(args, fmt.Sprintf("-%s=%v", f.Name, f.Value))
		}
	})
	return args
}

// buildArgs returns the package and the build flags of this test binary, as arguments for go test.
func buildArgs() (args []string) {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return nil
	}
	// A test that was built from a list of files has no import path.
	if pkg, ok := strings.CutSuffix(info.Path, ".test"); ok && pkg != "command-line-arguments" {
		args = append(args, pkg)
	}
	for _, s := range info.Settings {
		switch s.Key {
		case "-tags":
			args = append(args, s.Key, s.Value)
		case "-race":
			args = append(args, s.Key)
		}
	}
	return args
}
