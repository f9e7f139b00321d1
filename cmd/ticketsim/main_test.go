package main

import (
	"bufio"
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/tool/exit"
)

// testTool returns a tool with the given output streams.
func testTool(stdout, stderr io.Writer) *tool {
	return &tool{
		ctx: context.Background(), out: bufio.NewWriter(stdout), stderr: &terminal{stderr: stderr},
		core: core.Default, guests: map[sim.Spec]*adapter.Adapter{},
	}
}

// untilHung returns a context that ends with the test, or once the test has evidently hung. A test that waits for
// another process uses it to fail with that process's output. No passing test comes near the limit.
func untilHung(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

type fullDisk struct{}

func (fullDisk) Write([]byte) (int, error) { return 0, errors.New("disk full") }

// A run whose results cannot be written must not exit with status 0.
func TestLostResults(t *testing.T) {
	var stderr strings.Builder
	require.Equal(t, exit.Usage, testTool(fullDisk{}, &stderr).run([]string{"run", "1", "--scenario=first-call"}))
	require.Equal(t, "ticketsim: cannot write the results: disk full\n", stderr.String())
}

func TestInvocation(t *testing.T) {
	t.Chdir(t.TempDir())
	defer func(args []string) { os.Args = args }(os.Args)
	for program, want := range map[string]string{
		"/my tools/ticketsim":                                    "'/my tools/ticketsim'",
		"a=b/ticketsim":                                          "'a=b/ticketsim'",
		"/opt/go-build/ticketsim":                                "/opt/go-build/ticketsim",
		"/tmp/go-build12/b001/exe/ticketsim":                     "go run ticketing/cmd/ticketsim",
		"/cache/ab/" + strings.Repeat("ab", 32) + "-d/ticketsim": "go run ticketing/cmd/ticketsim",
	} {
		os.Args = []string{program}
		require.Equal(t, want, strings.TrimSuffix(invocation(), ".test"))
	}
}
