package wasm

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestStackLinesKeepEveryGoroutineOfTheClient(t *testing.T) {
	const (
		inRuntime = "runtime.gopark(0x1)\n\truntime/proc.go:1 +0x2\n"
		inClient  = inRuntime + "main.wait()\n\tmain.go:2 +0x3\n\n"
	)
	dump := "goroutine 1 [select]:\n" + inClient +
		"goroutine 2 gp=0x1 m=nil [select, 3 minutes]:\n" + inClient +
		"goroutine 3 [select] {role: \"[a]: b\"}:\n" + inClient +
		"task 4:\n" + inClient +
		"goroutine 5 [select]:\nframes in another form\n\n" +
		"goroutine 6 [sleep]:\n" + inRuntime + "created by main.start in goroutine 1\n\tmain.go:3 +0x4\n"
	require.Equal(t, []string{
		"2 goroutines [select]:", "  at main.wait, main.go:2",
		`1 goroutine [select] {role: "[a]: b"}:`, "  at main.wait, main.go:2",
		"1 goroutine task 4:", "  at main.wait, main.go:2",
		"1 goroutine [select]:", "frames in another form",
	}, stackLines(dump))
}
