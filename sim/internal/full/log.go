package main

import (
	"context"
	"io"
	"log/slog"
	"slices"
	"strings"
)

// A logHandler writes records of all levels, one per line. It omits timestamps, which the trace already provides. It
// replaces [slog.TextHandler], which is slow enough under WebAssembly to lengthen sweeps noticeably.
type logHandler struct {
	out     io.Writer
	records *int   // number of records written
	attrs   []byte // preformatted attributes from WithAttrs
}

// Enabled implements [slog.Handler].
func (h *logHandler) Enabled(context.Context, slog.Level) bool { return true }

// Handle implements [slog.Handler].
func (h *logHandler) Handle(_ context.Context, r slog.Record) error {
	*h.records++
	line := append([]byte(r.Level.String()+" "+r.Message), h.attrs...)
	for a := range r.Attrs {
		line = appendAttr(line, a)
	}
	_, err := h.out.Write(append(line, '\n'))
	return err
}

// WithAttrs implements [slog.Handler].
func (h *logHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	text := slices.Clone(h.attrs)
	for _, a := range attrs {
		text = appendAttr(text, a)
	}
	return &logHandler{out: h.out, records: h.records, attrs: text}
}

// WithGroup implements [slog.Handler]. Group names are ignored.
func (h *logHandler) WithGroup(string) slog.Handler { return h }

func appendAttr(line []byte, a slog.Attr) []byte {
	value := a.Value.Resolve().String()
	if strings.Contains(value, " ") {
		value = `"` + value + `"`
	}
	return append(line, " "+a.Key+"="+value...)
}
