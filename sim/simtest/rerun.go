package simtest

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"ticketing/sim/spec"
	"ticketing/sim/tool/gotest"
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

var rerunPattern = regexp.MustCompile(`^seed=(0|[1-9]\d*)(?:,reject=([a-z0-9:.-]+))?$`)

// parseRerun parses the name of a subtest, and reports whether it identifies a run.
func parseRerun(subtest string) (r rerun, ok bool) {
	match := rerunPattern.FindStringSubmatch(subtest)
	if match == nil {
		return r, false
	}
	seed, err := strconv.ParseUint(match[1], 10, 64)
	return rerun{seed: seed, knownID: match[2]}, err == nil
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
	levels := strings.Split(gotest.Pattern(sweepName), "/")
	for i := 1; i < len(levels)-1; i++ {
		levels[i] = digits.ReplaceAllLiteralString(levels[i], "[0-9]+")
	}
	levels = append(levels, gotest.Pattern(r.String()))
	return gotest.Command("-artifacts", "-run", strings.Join(levels, "/"))
}
