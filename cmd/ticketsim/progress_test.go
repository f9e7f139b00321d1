package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestFormatRate(t *testing.T) {
	for n, want := range map[uint64]string{0: "0", 4: "0.040", 42: "0.42", 250: "2.5", 1050: "10", 107_600: "1,076"} {
		require.Equal(t, want, formatRate(n, 100*time.Second))
	}
}
