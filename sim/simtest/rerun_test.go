package simtest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim"
	"ticketing/sim/adapter/core"
	"ticketing/sim/tool/gotest"
	"ticketing/sim/tool/sweep"
)

// runChild runs this test binary with childEnv set to value, and requires that it fails.
func runChild(t *testing.T, value string, args ...string) (stdout, stderr string) {
	t.Helper()
	var out, errOut strings.Builder
	c := exec.Command(os.Args[0], args...)
	c.Env = append(os.Environ(), childEnv+"="+value)
	c.Stdout, c.Stderr = &out, &errOut
	err := c.Run()
	require.Error(t, err, out.String())
	return out.String(), errOut.String()
}

func TestCommandDoesNotDependOnFirst(t *testing.T) {
	for name, o := range map[string]Options{
		"violation":      {Spec: contended, Adapter: wrongCore, Seeds: 10},
		"too-frequent":   withShare("0.1%"),
		"nondeterminism": {Spec: sim.Spec{Scenario: "calm", Ops: 8}, Adapter: core.New(newForgetfulCore), Seeds: 128},
	} {
		t.Run(name, func(t *testing.T) {
			if first, err := strconv.ParseUint(os.Getenv(childEnv), 10, 64); err == nil {
				o.First, o.Adapter.ShrinkSteps = first, 1000
				t.Run(fmt.Sprint("from-", first), func(t *testing.T) { Run(t, o) })
				return
			}

			stdout, stderr := runChild(t, "1000", "-test.run="+gotest.Pattern(t.Name()))
			for _, log := range []string{stdout, stderr} {
				match := regexp.MustCompile(`go test .* -run '(.*(seed=\d+).*)'`).FindStringSubmatch(log)
				require.NotNil(t, match, log)
				again, _ := runChild(t, "0", "-test.run="+match[1])
				require.Contains(t, again, "--- FAIL: "+t.Name()+"/from-0/sweep/"+match[2])
			}
		})
	}
}

func TestParseRerun(t *testing.T) {
	for _, name := range []string{"seed=7", "seed=7,reject=a:b.c:d"} {
		r, ok := parseRerun(name)
		require.True(t, ok, name)
		require.Equal(t, name, r.String())
	}
	for _, name := range []string{"", "seed=7.*", "seed=999999999999999999999999"} {
		_, ok := parseRerun(name)
		require.False(t, ok, name)
	}
}

func TestFilteredSubtestStillFails(t *testing.T) {
	stdout, _ := runChild(t, "1", "-test.run=^TestWrongCore$/sweep/nothing")
	require.Regexp(t, `seed \d+ fails with `, stdout)
}

// The deadline arrives with the first finding.
func TestDeadlineKeepsFindings(t *testing.T) {
	if os.Getenv(childEnv) == "" {
		stdout, _ := runChild(t, "1", "-test.run="+gotest.Pattern(t.Name()))
		require.Regexp(t, `stopped after \d+ of 1000000 seeds`, stdout)
		require.Regexp(t, `(?s)violation of .* not shrunk because the test's deadline is near\n +go test `, stdout)
		return
	}

	o := Options{Spec: contended, Adapter: wrongCore, Seeds: 1_000_000}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	_, failures, err := o.sweep(ctx, func(total *sweep.Total) {
		if total.Failed() > 0 {
			cancel()
		}
	})
	t.Log(err)
	o.reportFailures(ctx, t, failures)
}

// An endless sweep of a correct client ends, and fails, because of the deadline alone. Later sweeps do not start.
func TestSweepStopsBeforeDeadline(t *testing.T) {
	if os.Getenv(childEnv) != "" {
		for range 3 {
			Run(t, Options{Scenario: "first-call", Seeds: 1 << 60})
		}
		return
	}
	// A slow machine needs a longer timeout, because the reserve is a fraction of it.
	for _, timeout := range []string{"500ms", "5s", "1m"} {
		stdout, _ := runChild(t, "1", "-test.run="+gotest.Pattern(t.Name()), "-test.timeout="+timeout)
		if strings.Contains(stdout, "stopped after ") && strings.Count(stdout, "ran no seeds") == 2 {
			return
		}
	}
	t.Fatal("the sweep ran into the timeout")
}
