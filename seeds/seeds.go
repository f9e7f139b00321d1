// Package seeds is the regression corpus: seeds that once failed, and recorded simulations that reach rare
// interleavings. The test of this package runs all of them.
//
// To add a seed, append it to seeds.txt with the flags of the command that the failure printed, and a comment:
//
//	16690 --scenario byzantine  # what went wrong
//
// A seed gives another run once the simulator draws differently. To keep the run itself, add a replay file.
//
// Each *.replay file is in the format of package [replay]. Its comment says what the run shows and cites the rules of
// client/PROTOCOL.md that apply. To add a run, record it and then write that comment:
//
//	go run ./cmd/ticketsim run SEED --record seeds/NAME.replay
//
// Also add it to situations_test.go, with the coverage probes or the pattern of events that the run must keep reaching.
// A file records the verdict that the test expects, so record a failing seed after its bug is fixed. When the simulator
// comes to draw differently, this command searches for each situation again:
//
//	go test ./seeds -update
package seeds

import (
	"embed"
	"fmt"
	"io/fs"

	"ticketing/sim/replay"
)

//go:embed *.replay
var corpus embed.FS

// Names returns the sorted names of the files in the corpus, such as "calm.replay".
func Names() []string {
	names, _ := fs.Glob(corpus, "*") // The pattern is valid.
	return names
}

// Load parses a file of the corpus. If name is not one of [Names], the error wraps [fs.ErrNotExist].
func Load(name string) (*replay.File, error) {
	text, err := corpus.ReadFile(name)
	if err != nil {
		return nil, fmt.Errorf("seeds: %w", err)
	}
	return replay.Parse(text)
}
