package checker

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model"
)

func visualize(t *testing.T, h *model.History) string {
	var page strings.Builder
	require.NoError(t, New().Visualize(&page, h, Check(h)))
	return page.String()
}

// The verdict, the key and the contradicting operations come before the chart.
func TestVisualize(t *testing.T) {
	s := testCase{text: overlapText}
	head, chart, _ := strings.Cut(visualize(t, s.history(t)), "<iframe")
	for _, text := range []string{"<h1>Two callers held", ">violation<", "lock <code>k<", "line 2: ", "line 3: "} {
		require.Contains(t, head, text)
	}
	for _, text := range []string{"client 1: acquire → granted #7", "granted #8", "held by #7", "contradiction 2"} {
		require.Contains(t, chart, text)
	}
}

func TestVisualizeQuotesAnInvisibleKey(t *testing.T) {
	h := (&testCase{text: overlapText}).history(t)
	h.Keys[0] = "k\u200b"
	require.NotContains(t, visualize(t, h), "\u200b")
}

func TestVisualizeUnrequestedRelease(t *testing.T) {
	s := testCase{text: unrequestedText}
	head, chart, _ := strings.Cut(visualize(t, s.history(t)), "<iframe")
	for _, text := range []string{"line 2: ", "line 3: ", "line 4: ", "client 1 sent an unrequested release"} {
		require.Contains(t, head, text)
	}
	require.Contains(t, chart, "client 1: release #7 for no caller → released (does not count: ")
}

// The chart shows what each caller was told, like the text above it, and counts only recorded operations.
func TestChartShowsRecordedOutcomes(t *testing.T) {
	h := &model.History{Keys: []string{"k"}, Taints: []model.Taint{{Token: 9}}}
	for i, op := range []model.Op{
		{Kind: model.Acquire, Outcome: model.Granted, Token: 7, Lease: 1000},
		{Kind: model.Acquire, Outcome: model.Granted, Token: 8, Lease: 1000},
		{Kind: model.Release, Outcome: model.NotFound, Token: 7, Attempts: 2},
		{Kind: model.Acquire, Outcome: model.Granted, Token: 9, Lease: 1000},
		{Kind: model.Acquire, Outcome: model.Indeterminate, Token: 10, Lease: 1000},
	} {
		at := int64(2*i + 1)
		op.Call, op.Return = model.Stamp{Seq: at, At: at}, model.Stamp{Seq: at + 1, At: at + 1}
		h.Ops = append(h.Ops, op)
	}

	head, chart, _ := strings.Cut(visualize(t, h), "<iframe")
	require.Contains(t, head, "it returns not-found")
	require.Contains(t, head, "the first attempt of its release may have freed it")
	require.Contains(t, head, " of its 5 operations")
	require.Contains(t, chart, "first attempt of release #7 (implied")
	require.Contains(t, chart, "release #7 → not-found after 2 attempts")

	h.Ops[0].Lease, h.Header.DriftPPM = 1, 1_000_000 // Without a violation, the chart shows every operation.
	_, chart, _ = strings.Cut(visualize(t, h), "<iframe")
	for _, label := range []string{
		"acquire → granted #9 (counts as indeterminate: the reply may be forged)",
		"acquire → indeterminate (counts as granted #10: the grant arrived late)",
		"release of the late grant #10 (implied",
	} {
		require.Contains(t, chart, label)
	}
}

func TestVisualizeAnyHistory(t *testing.T) {
	for _, s := range testCases {
		require.Contains(t, visualize(t, s.history(t)), ">"+string(verdict(s.want == ""))+"<", s.name)
	}
	for _, s := range shapes {
		require.Contains(t, visualize(t, s.history(300)), "<iframe", s.name)
	}
}

// Either grant of this history can be linearized first, and Porcupine returns the two orders in map order.
func TestVisualizeIsDeterministic(t *testing.T) {
	s := testCase{text: `acquire c1 k 1@1000 5@2000 wait 1000 granted 7 lease 3000
acquire c2 k 2@1000 6@2000 wait 1000 granted 8 lease 3000`}
	pages := map[string]bool{}
	for range 100 {
		pages[visualize(t, s.history(t))] = true
	}
	require.Equal(t, 1, len(pages))
}

func TestVisualizeEscapesKeys(t *testing.T) {
	s := testCase{text: strings.ReplaceAll(overlapText, " k ", " <img> ")}
	require.NotContains(t, visualize(t, s.history(t)), "<img>")
}
