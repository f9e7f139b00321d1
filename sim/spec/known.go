package spec

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/sim/property"
)

// Known is a list of accepted violations. The result of a run lists them, but the run goes on and
// takes its verdict from the other failures. The calls and connections that are open at a violation are exempt from
// most invariants, so a known defect can still hide another one that never occurs without it.
//
// An entry is a [trace.Failure.ID] or its leading parts: "cancel" accepts every violation of that rule. It may end with
// the share of the seeds in which each such ID occurs, as in "cancel=2.5%"; only a whole sweep can check that. The
// entries are sorted and separated by commas. The zero value accepts nothing.
type Known string

var knownEntry = regexp.MustCompile(`^[a-z0-9-]+(:[a-z0-9.-]+){0,2}(=(100(\.0)?|\d\d?(\.\d)?)%)?$`)

// KnownOf returns the list of the given entries, which must be valid.
func KnownOf(entries ...string) Known {
	return Known(strings.Join(slices.Compact(slices.Sorted(slices.Values(entries))), ","))
}

// ParseKnown parses entries that are separated by commas or white space. A "#" starts a comment. It returns an error
// for an entry that is malformed or names a property that cannot be accepted.
func ParseKnown(text string) (Known, error) {
	var entries []string
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		entries = append(entries, strings.Fields(strings.ReplaceAll(line, ",", " "))...)
	}
	for _, entry := range entries {
		id, _, _ := strings.Cut(entry, "=")
		id, _, _ = strings.Cut(id, trace.IDSeparator)
		switch _, exists := property.Find(id); {
		case !exists || !knownEntry.MatchString(entry):
			return "", fmt.Errorf("%.80q is not the ID of a violation, with an optional share such as =2.5%%", entry)
		case property.NeedsRepeat(id) || rule.KindOf(id) == rule.Assumption:
			return "", fmt.Errorf("%s cannot be accepted: such a run proves nothing about the client", id)
		}
	}
	return KnownOf(entries...), nil
}

// Entries returns the entries of k.
func (k Known) Entries() []string {
	return strings.FieldsFunc(string(k), func(r rune) bool { return r == ',' })
}

// Accepts reports whether an entry of k covers the violation with the given ID.
func (k Known) Accepts(id string) bool {
	return slices.ContainsFunc(k.Entries(), func(entry string) bool {
		prefix, _, _ := strings.Cut(entry, "=")
		return id == prefix || strings.HasPrefix(id, prefix+trace.IDSeparator)
	})
}

// Share returns the share of the seeds in which the violation with the given ID is known to occur: the highest that an
// entry for it states. It reports whether one does.
func (k Known) Share(id string) (highest Share, stated bool) {
	for _, entry := range k.Entries() {
		if _, share, ok := strings.Cut(entry, "="); ok && Known(entry).Accepts(id) {
			whole, tenths, _ := strings.Cut(strings.TrimSuffix(share, "%"), ".")
			n, _ := strconv.Atoi(whole + cmp.Or(tenths, "0")) // The entry is valid.
			highest, stated = max(highest, Share(n)), true
		}
	}
	return highest, stated
}

// A Share is a part of the seeds, in tenths of a percent.
type Share int

// String returns a percentage such as "2.5%".
func (s Share) String() string { return fmt.Sprintf("%d.%d%%", s/10, s%10) }

// Split divides k into the entries that accept one of the given IDs, and the rest.
func (k Known) Split(ids []string) (used, unused Known) {
	isUsed := func(entry string) bool { return slices.ContainsFunc(ids, Known(entry).Accepts) }
	isUnused := func(entry string) bool { return !isUsed(entry) }
	return KnownOf(slices.DeleteFunc(k.Entries(), isUnused)...), KnownOf(slices.DeleteFunc(k.Entries(), isUsed)...)
}
