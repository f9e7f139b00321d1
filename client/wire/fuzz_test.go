package wire

import (
	"testing"
)

// FuzzParse compares the parsers with the grammar on arbitrary input.
func FuzzParse(f *testing.F) {
	for _, c := range replyFrames {
		f.Add([]byte(c.frame))
	}
	for _, c := range requestFrames {
		f.Add([]byte(c.frame))
	}
	for _, s := range append(append(malformedLines, malformedReplies...), malformedRequests...) {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, in []byte) { checkParsers(t, string(in)) })
}

func BenchmarkParseGranted(b *testing.B) {
	frame := []byte("A some-key 0123456789abcdef-1234567 987654321 30000\n")
	var r Reply
	b.ReportAllocs()
	for b.Loop() {
		if _, err := ParseReply(frame, &r); err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkAppendAcquire(b *testing.B) {
	buf := make([]byte, 0, MaxFrame)
	owner := []byte("0123456789abcdef-1234567")
	b.ReportAllocs()
	for b.Loop() {
		buf = AppendAcquire(buf[:0], "some-key", owner, 10000, 30000)
	}
}
