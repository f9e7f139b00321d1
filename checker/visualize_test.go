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

func TestVisualizeUnrequestedRelease(t *testing.T) {
	s := testCase{text: unrequestedText}
	head, chart, _ := strings.Cut(visualize(t, s.history(t)), "<iframe")
	for _, text := range []string{"line 2: ", "line 3: ", "line 4: ", "client 1 sent an unrequested release"} {
		require.Contains(t, head, text)
	}
	require.Contains(t, chart, "client 1: unrequested release #7")
}

func TestVisualizeAnyHistory(t *testing.T) {
	for _, s := range testCases {
		require.Contains(t, visualize(t, s.history(t)), ">"+string(verdict(s.want == ""))+"<", s.name)
	}
	for _, s := range shapes {
		require.Contains(t, visualize(t, s.history(300)), "<iframe", s.name)
	}
}

func TestVisualizeEscapesKeys(t *testing.T) {
	s := testCase{text: strings.ReplaceAll(overlapText, " k ", " <img> ")}
	require.NotContains(t, visualize(t, s.history(t)), "<img>")
}
