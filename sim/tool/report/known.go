package report

import (
	"fmt"
	"slices"

	"ticketing/sim/spec"
	"ticketing/sim/tool/display"
	"ticketing/sim/tool/sweep"
)

// KnownText lists the violations that a sweep found, one per indented entry, and labels them as known or new. It also
// lists known violations that did not occur. IDs and percentages are formatted so that they can be copied into a
// [spec.Known] list.
func KnownText(c *sweep.Total) string { return rowsText(violationRows(c)) }

// knownRows is like violationRows, but returns nil if the sweep has no list of known violations.
func knownRows(c *sweep.Total) []row {
	if c.Known == "" {
		return nil
	}
	return violationRows(c)
}

func violationRows(c *sweep.Total) []row {
	var known, unseen, fresh []row
	for _, id := range c.ViolationIDs() {
		o := c.Violations[id]
		_, refusal := spec.ParseKnown(id)
		items := []string{
			fmt.Sprintf("%s=%v in %s", id, c.Percentage(id), display.Plural(o.Runs, "seed")),
			fmt.Sprint("first in seed ", o.FirstSeed),
		}
		switch {
		case refusal != nil: // No list accepts it, so it must not look like an entry.
			items[0] = id + " in " + display.Plural(o.Runs, "seed")
			fresh = append(fresh, row{Label: "must fix", Items: items})
		case c.TooFrequent(id):
			share, _ := c.Known.Percentage(id)
			why := "over three times the expected " + share.String()
			if c.Percentage(id) <= 3*share {
				why += " in one shard"
			}
			fresh = append(fresh, row{Label: "too often", Items: append(items, why, violationCommand(c, id))})
		case c.Known.Accepts(id):
			known = append(known, row{Label: "known", Items: items})
		default:
			fresh = append(fresh, row{Label: "new", Items: items})
		}
	}
	for _, entry := range c.UnseenKnown() {
		items := []string{entry + " is fixed or needs more seeds"}
		if spec.Known(entry).CheckBuiltIn() != nil {
			items = []string{entry + " is not a built-in rule", "and the client did not report it"}
		}
		unseen = append(unseen, row{Label: "not seen", Items: items})
	}
	return slices.Concat(known, unseen, fresh)
}

// violationCommand returns a command that fails with the first occurrence of a violation, even if that is a known one.
func violationCommand(c *sweep.Total, id string) string {
	o := c.Violations[id]
	_, others := o.After.Split([]string{id})
	return SeedCommand(o.FirstSeed, c.Spec, KnownFlag(others)...)
}

// onlyKnown reports whether the given rule was broken only by known violations.
//
// A violation can break several rules, but its ID mentions just one. If no violation ID mentions ruleID, we cannot tell
// which violation broke the rule. In that case, onlyKnown returns true only if every violation in the sweep is known.
func onlyKnown(c *sweep.Total, ruleID string) bool {
	namesRule := spec.KnownOf(ruleID).Accepts
	if !slices.ContainsFunc(c.ViolationIDs(), namesRule) {
		return len(c.Violations) > 0 && len(c.NewViolations()) == 0
	}
	return !slices.ContainsFunc(c.NewViolations(), namesRule)
}
