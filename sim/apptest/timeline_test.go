package apptest

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The run is far longer than a timeline can hold, and another lock is busy even during the fault.
func TestExcerptKeepsWhatConcernsTheFault(t *testing.T) {
	var all timeline
	story := []event{
		{key: "k", text: "first grant"},
		{key: "k", text: "pause", role: faultLine},
		{key: "k", text: "expiry", role: expiryLine},
		{key: "k", text: "second grant"},
		{text: "own line", role: logLine},
		{key: "k", text: "resumption", role: repairLine},
		{key: "k", text: "stale write"},
	}
	for _, e := range story {
		all.add(e)
		for range eventsMax / 2 {
			all.add(event{key: "other", text: "noise"})
		}
	}
	require.LessOrEqual(t, len(all.events), eventsMax)

	excerpt := all.excerpt(screenful)
	require.LessOrEqual(t, len(excerpt.events), screenful)
	for _, e := range story {
		require.Contains(t, excerpt.String(), e.text)
	}
}

func TestExcerptPrefersRareCallsToPolling(t *testing.T) {
	var all timeline
	all.add(event{key: "k", text: "busy", role: faultLine})
	for i := range 300 {
		all.add(event{key: "k", call: "size", text: "size"})
		if i == 150 {
			all.add(event{key: "k", call: "create", text: "create"})
		}
	}
	require.Contains(t, all.excerpt(screenful).String(), "create")
}

func TestLongLinesAreCut(t *testing.T) {
	var all timeline
	all.add(event{text: strings.Repeat("é", textMax)})
	all.add(event{text: strings.Repeat("é", textMax+1)})
	require.Equal(t, all.events[0].text+"...", all.events[1].text)
}
