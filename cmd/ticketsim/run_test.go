package main

import (
	"io"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/sim/adapter/core"
)

func TestPageAndTextShareOneShrink(t *testing.T) {
	steps := func(flags ...string) (n int) {
		tool := testTool(io.Discard, io.Discard)
		tool.core = core.New(demuxtest.New(func(m demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
			n++
			return notFoundForReleased(m, now, in)
		}))
		tool.core.Cost = 1000 // for little shrinking
		args := append([]string{"run", "1", "--scenario=calm", "--ops=2", "--clients=1", "--callers=1"}, flags...)
		require.Equal(t, statusViolation, tool.run(args))
		return n
	}

	html := "--html=" + filepath.Join(t.TempDir(), "page.html")
	require.Less(t, steps(html, "--shrink")-steps(html), steps("--shrink")/2)
}
