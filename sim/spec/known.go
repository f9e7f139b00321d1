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

// Known is a list of accepted violations. They still appear in a run's result, but they do not stop the run, disable
// any checks or affect the verdict.
//
// Each entry is a [trace.Failure.ID] and normally must match exactly: "quiescence" does not accept
// "quiescence:busy-loop". For invariant violations, whose IDs always have three parts, an entry may give just the first
// one or two parts. For example, "cancel" accepts every violation of the "cancel" rule.
//
// An entry may also state how often a violation is expected: "cancel=2.5%" means that each matching ID should occur in
// about 2.5% of seeds. Percentages are checked only over a whole sweep.
//
// Entries are sorted and comma-separated. The zero value accepts nothing.
type Known string

var knownEntry = regexp.MustCompile(`^[a-z0-9-]+(:[a-z0-9.-]+){0,2}(=(100(\.0)?|\d\d?(\.\d)?)%)?$`)

// KnownOf returns a list containing the given entries, which must be valid.
func KnownOf(entries ...string) Known {
	return Known(strings.Join(slices.Compact(slices.Sorted(slices.Values(entries))), ","))
}

// ParseKnown parses entries separated by commas or white space. A "#" starts a comment. ParseKnown returns an error if
// an entry is malformed or names a property whose violations cannot be accepted.
//
// An entry may name any property, because a custom client can report its own. See [Known.CheckBuiltIn].
func ParseKnown(text string) (Known, error) {
	var entries []string
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		entries = append(entries, strings.Fields(strings.ReplaceAll(line, ",", " "))...)
	}
	for _, entry := range entries {
		switch id := propertyOf(entry); {
		case !knownEntry.MatchString(entry):
			return "", fmt.Errorf("%.80q is not a violation ID with an optional percentage such as =2.5%%", entry)
		case property.NeedsRepeat(id) || id == property.SelfTest || rule.KindOf(id) == rule.Assumption:
			return "", fmt.Errorf("%s cannot be accepted: such a run proves nothing about the client", id)
		}
	}
	return KnownOf(entries...), nil
}

// CheckBuiltIn returns an error if an entry of k names no built-in property. Unless the client has checks of its own,
// such an entry is misspelled.
func (k Known) CheckBuiltIn() error {
	for _, entry := range k.Entries() {
		if _, exists := property.Find(propertyOf(entry)); !exists {
			return fmt.Errorf("%.80q is not a built-in rule", propertyOf(entry))
		}
	}
	return nil
}

// propertyOf returns the ID of the property that an entry names.
func propertyOf(entry string) string {
	id, _, _ := strings.Cut(entry, "=")
	id, _, _ = strings.Cut(id, trace.IDSeparator)
	return id
}

// Entries returns the entries of k.
func (k Known) Entries() []string {
	return strings.FieldsFunc(string(k), func(r rune) bool { return r == ',' })
}

// Accepts reports whether an entry of k covers the violation with the given ID.
func (k Known) Accepts(id string) bool {
	violated, _, _ := strings.Cut(id, trace.IDSeparator)
	return slices.ContainsFunc(k.Entries(), func(entry string) bool {
		prefix, _, _ := strings.Cut(entry, "=")
		return id == prefix || strings.HasPrefix(id, prefix+trace.IDSeparator) && rule.SetOf(violated) != 0
	})
}

// Percentage returns the percentage of seeds expected to hit the violation with the given ID. If no matching entry
// gives a percentage, stated is false. Otherwise the most specific entry wins, with ties going to the highest
// percentage.
func (k Known) Percentage(id string) (percentage Percentage, stated bool) {
	longest := 0
	for _, entry := range k.Entries() {
		prefix, text, ok := strings.Cut(entry, "=")
		if !ok || len(prefix) < longest || !Known(entry).Accepts(id) {
			continue
		}
		whole, tenths, _ := strings.Cut(strings.TrimSuffix(text, "%"), ".")
		n, _ := strconv.Atoi(whole + cmp.Or(tenths, "0")) // The entry is valid.
		if len(prefix) > longest || Percentage(n) > percentage {
			percentage, longest = Percentage(n), len(prefix)
		}
	}
	return percentage, longest > 0
}

// A Percentage is a fraction of a sweep's seeds, in tenths of a percent.
type Percentage int

// String returns a percentage such as "2.5%".
func (s Percentage) String() string { return fmt.Sprintf("%d.%d%%", s/10, s%10) }

// Union returns the entries that are in k or in other.
func (k Known) Union(other Known) Known { return KnownOf(append(k.Entries(), other.Entries()...)...) }

// Split partitions k into the entries that accept at least one of the given IDs and the entries that do not.
func (k Known) Split(ids []string) (used, unused Known) {
	isUsed := func(entry string) bool { return slices.ContainsFunc(ids, Known(entry).Accepts) }
	isUnused := func(entry string) bool { return !isUsed(entry) }
	return KnownOf(slices.DeleteFunc(k.Entries(), isUnused)...), KnownOf(slices.DeleteFunc(k.Entries(), isUsed)...)
}
