package display

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestInert(t *testing.T) {
	for text, want := range map[string]string{
		"a\x1b[2J\r\x00\x7f\u009b\u202eb":   `a\u001b[2J\u000d\u0000\u007f\u009b\u202eb`,
		"\x9b31m\xff\x9d":                   "\\u009b31m\xff\\u009d",
		"::error::a\n \u00a0::add-mask::b":  "\\u003a:error::a\n \u00a0\\u003a:add-mask::b",
		"a ##[error]b ##vso[task.complete]": `a ##\u005berror]b ##vso\u005btask.complete]`,
	} {
		require.Equal(t, want, Inert(text))
		require.Equal(t, want, Inert(want))
	}

	const harmless = "std::io [::1]:80 clé/鍵/👩\u200d💻\n\t## [a] caf\xe9\n"
	require.Equal(t, harmless, Inert(harmless))
}
