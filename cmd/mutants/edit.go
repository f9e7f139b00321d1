package main

import (
	"cmp"
	"errors"
	"fmt"
	"go/scanner"
	"go/token"
	"slices"
	"strings"
)

// An edit replaces some text in a top-level declaration; see the package documentation.
type edit struct {
	dir, decl string
	old, new  string
	origin    origin // location of the edit's "@" line
}

func parseEdits(from origin, text string) (edits []edit, err error) {
	for line := range strings.Lines(text) {
		mark, rest := line[0], line[1:]
		switch words := strings.Fields(rest); {
		case mark == '\n':
		case mark == '@' && len(words) == 2:
			edits = append(edits, edit{dir: words[0], decl: words[1], origin: from})
		case len(edits) == 0 || !strings.Contains("-+ ", string(mark)):
			return nil, from.errorf(`%q is neither "@ PACKAGE DECLARATION" nor a diff line`, line)
		default:
			edits[len(edits)-1].addLine(mark, rest)
		}
		from.line++
	}
	if edits == nil {
		return nil, from.errorf("mutant has no edits")
	}
	return edits, nil
}

func (e *edit) addLine(mark byte, line string) {
	if mark != '+' {
		e.old += line
	}
	if mark != '-' {
		e.new += line
	}
}

// A replacement is an edit resolved to a byte range in a file.
type replacement struct {
	span
	text string
}

// applyEdits applies the edits in text and returns the contents of the changed files, keyed by path. All edits are
// matched against the original source. The error lists each edit that does not apply.
func (m module) applyEdits(from origin, text string) (map[string]string, error) {
	edits, err := parseEdits(from, text)
	if err != nil {
		return nil, err
	}
	var stale []error
	byFile := map[*source][]replacement{}
	for _, e := range edits {
		s, at, err := m.locate(e)
		if err != nil {
			stale = append(stale, e.origin.errorf("%w", err))
			continue
		}
		byFile[s] = append(byFile[s], replacement{at, strings.TrimSpace(e.new)})
	}
	if stale != nil {
		return nil, errors.Join(stale...)
	}

	files := map[string]string{}
	for s, all := range byFile {
		slices.SortFunc(all, func(a, b replacement) int { return cmp.Compare(a.start, b.start) })
		last := 0
		for _, r := range all {
			if r.start < last {
				return nil, from.errorf("two edits of %s overlap", s.path)
			}
			files[s.path] += s.text[last:r.start] + r.text
			last = r.end
		}
		files[s.path] += s.text[last:]
	}
	return files, nil
}

// locate returns the file and byte range containing e's old text.
func (m module) locate(e edit) (*source, span, error) {
	sources, err := m.sources(e.dir)
	if err != nil {
		return nil, span{}, err
	}
	i := slices.IndexFunc(sources, func(s *source) bool { return s.decls[e.decl] != span{} })
	if i < 0 {
		return nil, span{}, fmt.Errorf("%s does not declare %s", e.dir, e.decl)
	}

	s := sources[i]
	decl := s.decls[e.decl]
	found := findTokens(s.text[decl.start:decl.end], e.old)
	if len(found) != 1 {
		line := 1 + strings.Count(s.text[:decl.start], "\n")
		return nil, span{}, fmt.Errorf("%q occurs %d times in %s (%s:%d)",
			abbreviate(e.old), len(found), e.decl, s.path, line)
	}
	return s, span{decl.start + found[0].start, decl.start + found[0].end}, nil
}

// findTokens returns the spans of text whose Go tokens match pattern.
func findTokens(text, pattern string) (found []span) {
	have, at := tokenize(text)
	want, _ := tokenize(pattern)
	for i := 0; len(want) > 0 && i+len(want) <= len(have); i++ {
		if slices.Equal(have[i:i+len(want)], want) {
			found = append(found, span{at[i].start, at[i+len(want)-1].end})
		}
	}
	return found
}

// tokenize returns the Go tokens in text and their spans, omitting comments and newlines.
func tokenize(text string) (tokens []string, at []span) {
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile("", -1, len(text)), []byte(text), nil, 0)
	for pos, tok, literal := s.Scan(); tok != token.EOF; pos, tok, literal = s.Scan() {
		if word := cmp.Or(literal, tok.String()); word != "\n" {
			tokens = append(tokens, word)
			at = append(at, span{offset(pos), offset(pos) + len(word)})
		}
	}
	return tokens, at
}
