package stack

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTopSkipsRuntimeAndRepetitions(t *testing.T) {
	const dump = `fatal error: stack overflow

runtime stack:
runtime.throw({0x1, 0x2})
	/go/runtime/panic.go:1 +0x48

goroutine 1 gp=0x1 m=0 [running]:
runtime.mallocgc(0x8)
	/go/runtime/malloc.go:2 +0x1
lock.(*Client).retry(0x1, {0x2, 0x3})
	/src/lock/retry.go:30 +0x1
lock.(*Client).retry(...)
	/src/lock/retry.go:30
main.main()
	/src/main.go:4 +0x1

goroutine 2 [idle]:
main.other()
	/src/main.go:9 +0x1
`
	require.Equal(t, []string{"at lock.(*Client).retry, retry.go:30", "at main.main, main.go:4"}, Lines(Top(dump)))
	require.Empty(t, Top("exit status 1"))
}

func TestOfPanicStartsAtThePanic(t *testing.T) {
	defer func() {
		require.NotNil(t, recover())
		require.Regexp(t, `\.TestOfPanicStartsAtThePanic$`, OfPanic()[0].Function)
	}()
	panic("bug")
}
