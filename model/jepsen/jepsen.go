// Package jepsen reads lock histories in the EDN format of Jepsen and Knossos.
//
// A file has one map per event, in order, optionally enclosed in a vector:
//
//	{:type :invoke, :f :acquire, :process 3, :time 371408519, :index 2}
//	{:type :ok, :f :acquire, :process 3, :time 371411010, :index 3}
//
// The :type is :invoke, :ok, :fail (no effect) or :info (indeterminate, like an operation that never returns).
// If :value is a vector, its first item is the key. Events are ordered by their place in the file, not by :time.
// Other fields are ignored, as are events whose :process is not a number or whose :f is not :acquire or :release.
//
// There are no leases: a process holds a lock until it releases it, even if it acquires it again. After an
// indeterminate acquire, any process may release the lock that the acquire may have obtained.
package jepsen

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/scanner"

	"ticketing/model"
	"ticketing/model/history"
)

// Read parses a history. Errors have the form "line N: reason".
func Read(in io.Reader) (*model.History, error) {
	r := reader{
		fields:  map[string]string{},
		keys:    map[string]int32{},
		pending: map[int32]int{},
		holds:   map[holder]bool{},
		crashed: map[int32]bool{},
	}
	r.history.Header = model.Header{LaneRecorded: true, Tokens: model.TokensUnordered}
	r.Init(in)
	r.Mode = scanner.ScanIdents | scanner.ScanStrings
	r.IsIdentRune = func(c rune, _ int) bool { return c > ' ' && !strings.ContainsRune(`,;{}[]()"`, c) }
	r.Error = func(_ *scanner.Scanner, text string) { r.fail("%s", text) }

	for token := r.token(); token != scanner.EOF && r.err == nil; token = r.token() {
		if strings.ContainsRune("[]()", token) {
			continue // brackets that enclose all events
		}
		line := int32(r.Position.Line)
		clear(r.fields)
		if text := r.value(token, 0); token != '{' {
			r.fail("%.40q, want a map", text)
		}
		if r.err == nil {
			r.event(line)
		}
	}
	return &r.history, r.err
}

// A reader builds a history event by event.
type reader struct {
	scanner.Scanner
	history model.History
	err     error
	fields  map[string]string // fields of the current event
	now     model.Stamp       // stamp of the current event
	keys    map[string]int32  // index of each key in history.Keys
	pending map[int32]int     // index of the operation that each process has in flight
	holds   map[holder]bool
	crashed map[int32]bool // keys that have had an indeterminate acquire
}

type holder struct{ process, key int32 }

const depthMax = 100 // maximum nesting of collections

var (
	closers = map[rune]rune{'{': '}', '[': ']', '(': ')'}
	kinds   = map[string]model.Kind{":acquire": model.Acquire, ":release": model.Release}
)

// fail records an error unless there already is one.
func (r *reader) fail(format string, args ...any) {
	if r.err == nil {
		r.err = fmt.Errorf("line %d: "+format, append([]any{r.Pos().Line}, args...)...)
	}
}

// token returns the next token, skipping commas, comments and tags.
func (r *reader) token() rune {
	for {
		switch t := r.Scan(); {
		case t == ';':
			for c := r.Next(); c != '\n' && c != scanner.EOF; c = r.Next() {
			}
		case t != ',' && (t != scanner.Ident || r.TokenText()[0] != '#'):
			return t
		}
	}
}

// value consumes the value that starts with token and returns its text. For a collection, that is only the opening
// bracket and the first item. The entries of the outermost map are stored in r.fields.
func (r *reader) value(token rune, depth int) string {
	text := r.TokenText()
	end := closers[token]
	var key string
	for n := 0; end != 0 && r.err == nil; n++ {
		if token = r.token(); token == end {
			break
		}
		if token == scanner.EOF || depth > depthMax || strings.ContainsRune("}])", token) {
			r.fail("%.40q, want the end of a value", r.TokenText())
		}
		item := r.value(token, depth+1)
		if n == 0 {
			text += item
		}
		if depth == 0 && n%2 == 1 {
			r.fields[key] = item
		}
		key = item
	}
	return text
}

// event adds the event in r.fields, which starts on the given line, to the history.
func (r *reader) event(line int32) {
	kind := kinds[r.fields[":f"]]
	number, err := strconv.ParseInt(r.fields[":process"], 10, 32)
	if kind == 0 || err != nil {
		return
	}
	at, _ := strconv.ParseInt(r.fields[":time"], 10, 64)
	r.now = model.Stamp{Seq: r.now.Seq + 1, At: max(r.now.At, at)} // Jepsen's times can go back slightly

	process := int32(number)
	eventType := r.fields[":type"]
	switch i, pending := r.pending[process]; {
	case eventType == ":invoke" && !pending:
		r.invoke(model.Op{Kind: kind, Outcome: model.Indeterminate, Client: process, Line: line})
	case !pending || r.history.Ops[i].Kind != kind:
		r.fail("process %d has %q without its :invoke", process, eventType)
	default:
		r.complete(&r.history.Ops[i], eventType, line)
	}
}

// invoke records the call of op.
func (r *reader) invoke(op model.Op) {
	h := &r.history
	key, ok := strings.CutPrefix(r.fields[":value"], "[")
	if !ok {
		key = "lock"
	}
	if err := history.ValidateKey(key); err != nil {
		r.fail("%w", err)
	}
	if _, ok := r.keys[key]; !ok {
		r.keys[key] = int32(len(h.Keys))
		h.Keys = append(h.Keys, key)
	}

	op.Key = r.keys[key]
	op.Call, op.Return = r.now, model.Never
	if op.Kind == model.Release {
		op.Tries = 1
	}
	r.pending[op.Client] = len(h.Ops)
	h.Ops = append(h.Ops, op)
}

// complete records the return of op.
func (r *reader) complete(op *model.Op, eventType string, line int32) {
	delete(r.pending, op.Client)
	op.Return = r.now
	op.Line = line

	caller := holder{process: op.Client, key: op.Key}
	switch {
	case eventType == ":info":
		r.crashed[op.Key] = r.crashed[op.Key] || op.Kind == model.Acquire
	case eventType == ":fail":
		op.Outcome = model.NotSent
		op.Tries = 0
	case eventType != ":ok":
		r.fail("process %d has %q before the last operation ended", op.Client, eventType)
	case op.Kind == model.Acquire:
		op.Outcome = model.Granted
		op.Lease = model.LeaseNone
		r.holds[caller] = true
	case r.holds[caller] || !r.crashed[op.Key]: // otherwise it may have released a crashed process's grant
		op.Outcome = model.Released
		r.holds[caller] = false
	}
}
