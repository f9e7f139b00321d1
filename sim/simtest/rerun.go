package simtest

import (
	"fmt"
	"regexp"
	"runtime/debug"
	"strconv"
	"strings"

	"ticketing/sim/spec"
	"ticketing/sim/tool/report"
)

// A rerun identifies a single run. It is encoded in the failing subtest's name, so that go test -run can repeat the run
// even if the test's seed range has changed.
type rerun struct {
	seed    uint64
	knownID string // if set, a known violation that occurred too often and is therefore not accepted in this run
}

// String returns the name of the subtest.
func (r rerun) String() string {
	if r.knownID != "" {
		return fmt.Sprintf("seed=%d,reject=%s", r.seed, r.knownID)
	}
	return fmt.Sprint("seed=", r.seed)
}

var rerunPattern = regexp.MustCompile(`^\^?seed=(0|[1-9]\d*)(?:,reject=([a-z0-9:.\\-]+))?\$?$`)

// parseRerun parses the value of the -run flag and reports whether it selects exactly one run of the named sweep.
func parseRerun(runFlag, sweepName string) (r rerun, ok bool) {
	levels := strings.Split(runFlag, "/")
	match := rerunPattern.FindStringSubmatch(levels[len(levels)-1])
	isSubtestOfSweep := strings.Count(runFlag, "/") == strings.Count(sweepName, "/")+1
	hasAlternatives := strings.Contains(strings.ReplaceAll(runFlag, `\|`, ""), "|") // "a|b" may match the whole sweep.
	if match == nil || !isSubtestOfSweep || hasAlternatives {
		return r, false
	}
	seed, err := strconv.ParseUint(match[1], 10, 64)
	return rerun{seed: seed, knownID: strings.ReplaceAll(match[2], `\`, "")}, err == nil
}

// known returns list without the entries that accept r.knownID.
func (r rerun) known(list spec.Known) spec.Known {
	_, rest := list.Split([]string{r.knownID})
	return rest
}

var digits = regexp.MustCompile(`\d+`)

// command returns a go test command that repeats r in the named sweep. It works from any directory in the module.
func (r rerun) command(sweepName string) string {
	// The subtests between the test function and the sweep may be named after their seeds, so match any number there.
	levels := strings.Split(pattern(sweepName), "/")
	for i := 1; i < len(levels)-1; i++ {
		levels[i] = digits.ReplaceAllLiteralString(levels[i], "[0-9]+")
	}
	levels = append(levels, pattern(r.String()))

	args := append(buildArgs(), "-artifacts", "-run", strings.Join(levels, "/"))
	return report.ShellCommand("go test", append(args, testFlags()...)...)
}

// buildArgs returns the package and the build tags of this test binary, as arguments for go test.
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
		if s.Key == "-tags" {
			args = append(args, s.Key, s.Value)
		}
	}
	return args
}
