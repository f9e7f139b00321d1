package simtest

import (
	"os"
	"os/exec"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
)

// The real core passes, both with and without the reference model.
func TestSeeds(t *testing.T) {
	Run(t, Options{Seeds: 300})
	Run(t, Options{Seeds: 300, Core: func(o demux.Options) (demux.Core, error) { return demux.New(o) }})
}

// wrongCore reports every denied acquire as granted.
type wrongCore struct{ demux.Core }

func (c wrongCore) Step(now demux.Time, in *demux.Input) []demux.Effect {
	effects := c.Core.Step(now, in)
	for i := range effects {
		if e := &effects[i]; e.Outcome == demux.TimedOut {
			e.Outcome = demux.Granted
			e.Token = 1
			e.Lease = 1000
		}
	}
	return effects
}

// childEnv is set in the process that TestFailure starts.
const childEnv = "SIMTEST_CHILD"

// TestWrongCore fails when TestFailure runs it.
func TestWrongCore(t *testing.T) {
	if os.Getenv(childEnv) == "" {
		t.Skip("TestFailure runs this test, which fails")
	}
	Run(t, Options{Seeds: 50, Core: func(o demux.Options) (demux.Core, error) {
		core, err := demux.New(o)
		return wrongCore{Core: core}, err
	}})
}

// A failing seed becomes a subtest with a counterexample, a command that reproduces it, and a page.
func TestFailure(t *testing.T) {
	dir := t.TempDir()
	c := exec.Command(os.Args[0], "-test.run=^TestWrongCore$", "-test.artifacts", "-test.outputdir="+dir)
	c.Env = append(os.Environ(), childEnv+"=1")
	log, err := c.CombinedOutput()
	require.Error(t, err)

	out := string(log)
	require.Regexp(t, `--- FAIL: TestWrongCore/seed=\d+ `, out)
	require.Contains(t, out, "The client read the reply to a request and reported a different outcome.")
	require.Regexp(t, `\n +\d+\. [0-9.]+ s: the acquire of caller \d of client \d ends: granted`, out)
	require.Regexp(t, `go test -artifacts -run '\^TestWrongCore\$/\^seed=\d+\$'`, out)

	page := regexp.MustCompile(`page: (.*)`).FindStringSubmatch(out)
	require.NotNil(t, page, out)
	require.Contains(t, page[1], dir)
	require.FileExists(t, page[1])
}
