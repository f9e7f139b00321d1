package report_test

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/sim"
	"ticketing/sim/adapter/core"
	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/report"
	"ticketing/sim/tool/session"
)

// leakyCore is a core that never closes a connection.
type leakyCore struct{ demux.Core }

func (s *leakyCore) Step(now demux.Time, in *demux.Input) (effects []demux.Effect) {
	for _, e := range s.Core.Step(now, in) {
		if e.Kind != demux.EffectClose {
			effects = append(effects, e)
		}
	}
	return effects
}

func (s *leakyCore) CopyFrom(from demux.Core) { s.Core.CopyFrom(from.(*leakyCore).Core) }

var leaky = core.New(func(o demux.Options) (demux.Core, error) {
	core, err := demux.New(o)
	return &leakyCore{Core: core}, err
})

// The page of a failing run is small, self-contained and free of the secret. Package browser tests its behavior.
func TestRunPage(t *testing.T) {
	slow := *leaky
	slow.Cost = 100 // a small budget for shrinking suffices
	s := session.New(&slow)
	var whole replay.Recording
	seedtest.Find(t, 1000, "fails between steps 50 and 500", func(seed uint64) bool {
		var err error
		config := sim.Config{Scenario: "leader-storm", Ops: 32}
		whole.File, whole.Result, err = replay.Record(s, seed, config)
		require.NoError(t, err)
		return whole.File.Verdict == sim.Violation && whole.File.Step > 50 && whole.File.Step < 500
	})
	short, err := s.Investigate(t.Context(), session.Request{Seen: &whole, Shrink: 1, Page: true})
	require.NoError(t, err)

	var text bytes.Buffer
	require.NoError(t, report.WriteRun(&text, short.Timeline))
	require.Less(t, text.Len(), 300_000)
	for _, address := range []string{"http://", "https://", "src="} {
		require.NotContains(t, strings.ReplaceAll(text.String(), "http://www.w3.org/2000/svg", ""), address)
	}

	data := unpack(t, text.String())
	require.Len(t, data, 5)
	require.Contains(t, data["summary"], `"heading":"1 history:"`)
	require.Contains(t, data["timeline"], `"verdict":"violation"`)
	for _, block := range data {
		require.NotContains(t, block, config.Secret)
	}
}

// block matches a data block in a page.
var block = regexp.MustCompile(`<script type="text/plain" id="([a-z]+)">([^<]*)</script>`)

// unpack returns the decoded data blocks of a page by ID.
func unpack(t *testing.T, text string) map[string]string {
	data := map[string]string{}
	for _, m := range block.FindAllStringSubmatch(text, -1) {
		z, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, strings.NewReader(m[2])))
		require.NoError(t, err)
		content, err := io.ReadAll(z)
		require.NoError(t, err)
		data[m[1]] = string(content)
	}
	return data
}
