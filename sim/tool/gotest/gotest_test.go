package gotest

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSelected(t *testing.T) {
	for runFlag, want := range map[string]string{
		"TestA/sweep/seed=7":                     "seed=7",
		Pattern("TestA/sweep/seed=7,reject=a.b"): "seed=7,reject=a.b",
		"":                                       "",
		"TestA/seed=7":                           "",
		"TestA|TestB/sweep/seed=7":               "",
	} {
		require.Equal(t, want, selected(runFlag, "TestA/sweep"), runFlag)
	}
}
