package simtest

import (
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/sim/adapter/core"
)

func TestCrash(t *testing.T) {
	if os.Getenv(childEnv) != "" {
		exit := func(demux.Core, demux.Time, *demux.Input) []demux.Effect {
			os.Exit(7)
			return nil
		}
		Run(t, Options{Seeds: 1})
		Run(t, Options{First: 5, Adapter: core.New(demuxtest.New(exit))})
		return
	}

	c := exec.Command(os.Args[0], "-test.run=^TestCrash$")
	c.Env = append(os.Environ(), childEnv+"=1")
	log, _ := c.CombinedOutput()
	require.Contains(t, string(log), "--- FAIL: TestCrash/sweep#01/seed=5 ")
	require.Contains(t, string(log), "the process died during this step: exit status 7")
	require.NotContains(t, string(log), "seed=0")
}
