package statetest

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// A field is a part of the state, identified by its path from the root. If a struct type appears at two paths, its
// fields are tracked separately for each path.
type field struct {
	path  string
	parts []*field // nil for a leaf
	mark  *mark    // the field's own mark, or one inherited from an enclosing field

	partial *mark // a mark that applies to only some subfields

	// Trial results, for leaf fields only.
	trials, sample          int // number of trials, and the sample used in the latest trial
	copied, encoded, shared bool
}

// A mark is a parsed struct tag.
type mark struct {
	reason, detail string
	only           []string
}

// A requirement lists the conditions a marked field must still meet, depending on the mark's reason.
type requirement struct{ copied, unshared, detail bool }

var requirements = map[string]requirement{
	"own":        {},
	"scratch":    {},
	"config":     {copied: true},
	"report":     {copied: true},
	"derived":    {copied: true, unshared: true, detail: true},
	"unexplored": {copied: true, unshared: true, detail: true},
	"neutral":    {copied: true, unshared: true, detail: true},
}

// element returns f.parts[i], appending a new part if i == len(f.parts).
func (f *field) element(i int, suffix string) *field {
	if i == len(f.parts) {
		f.parts = append(f.parts, &field{path: f.path + suffix, mark: f.mark, partial: f.partial})
	}
	return f.parts[i]
}

// declare adds the fields of the struct t to f.
func (a *Audit) declare(f *field, t reflect.Type) {
	f.parts = []*field{}
	for s := range t.Fields() {
		part := &field{path: f.path + "." + s.Name, mark: f.mark}
		f.parts = append(f.parts, part)
		if f.mark != nil {
			continue
		}

		switch m := a.markOf(t, s); {
		case f.partial != nil && slices.Contains(f.partial.only, s.Name):
			part.mark = f.partial
		case m != nil && len(m.only) > 0:
			part.partial = m
		default:
			part.mark = m
		}
	}
}

// markOf returns the mark on field s of struct t, or nil if there is none.
func (a *Audit) markOf(t reflect.Type, s reflect.StructField) *mark {
	name := t.String() + "." + s.Name
	if tag, ok := s.Tag.Lookup("state"); ok && a.marks[name] == nil {
		reason, detail, _ := strings.Cut(tag, ": ")
		a.marks[name] = &mark{reason: reason, detail: detail, only: strings.Fields(s.Tag.Get("only"))}
	}
	return a.marks[name]
}

// leaves appends all leaf fields under f to dst.
func (f *field) leaves(dst []*field) []*field {
	if f.parts == nil {
		return append(dst, f)
	}
	for _, part := range f.parts {
		dst = part.leaves(dst)
	}
	return dst
}

// Problems returns the audit's findings as a sorted list of messages. A field is reported unless the samples showed
// that it is properly copied and encoded. Malformed or stale struct tags are reported too.
func (a *Audit) Problems() []string {
	var lines []string
	needed := map[*mark]bool{}
	for _, f := range a.root.leaves(nil) {
		if problem := f.problem(); problem != "" {
			lines = append(lines, f.path+" "+problem)
		}
		needed[f.mark] = needed[f.mark] || !f.encoded || !f.copied
	}

	//lint:sorted the lines are sorted below
	for name, m := range a.marks {
		if d, ok := requirements[m.reason]; !ok || d.detail && m.detail == "" {
			lines = append(lines, fmt.Sprintf("%s has the mark %q, which is unknown or lacks details", name, m.reason))
		} else if !needed[m] {
			lines = append(lines, name+" has a stale mark: it is copied and encoded")
		}
	}
	slices.Sort(lines)
	return lines
}

// problem describes what is wrong with the leaf field f, or returns "" if nothing is.
func (f *field) problem() string {
	d, reason := requirement{copied: true, unshared: true}, ""
	if f.mark != nil {
		d, reason = requirements[f.mark.reason], f.mark.reason
	}

	switch {
	case d.copied && f.trials == 0:
		return "is not reached by any sample"
	case d.copied && !f.copied:
		return "is not copied"
	case d.unshared && f.shared:
		return "is shared with the copy"
	case f.mark == nil && !f.encoded:
		return "never changes the encoding"
	case reason == "own" && f.copied && !f.shared:
		return "has a stale mark: it is copied"
	case (reason == "scratch" || reason == "report") && f.encoded:
		return "has a stale mark: it is encoded"
	}
	return ""
}
