package wasm

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestUnmeteredModuleIsRefused(t *testing.T) {
	moduleWithLoopAfter := func(prologue []byte) []byte {
		const codeSection, noLocals, branch, end = 10, 0, 0x0c, 0x0b
		body := slices.Concat([]byte{noLocals}, prologue, openLoop, []byte{branch, 0, end, end})
		return appendSized(append([]byte(moduleHeader), codeSection), appendSized([]byte{1}, body))
	}
	_, err := instrument(moduleWithLoopAfter(loadStackPointer), nil)
	require.NoError(t, err)

	const nop = 0x01
	_, err = newProgram(t.Context(), moduleWithLoopAfter([]byte{nop}), nil)
	require.ErrorIs(t, err, errUnmetered)
}
