package cluster

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHistoryNamesEveryKey(t *testing.T) {
	var r Recorder
	r.Reset(&Params{Keys: make([]string, maxKeys)})
	require.Equal(t, "key2047", r.History().Keys[maxKeys-1])
}
