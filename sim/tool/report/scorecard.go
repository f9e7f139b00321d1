package report

import (
	"fmt"
	"slices"
	"strings"

	"ticketing/model/rule"
	"ticketing/sim/property"
	"ticketing/sim/spec"
	"ticketing/sim/summary"
	"ticketing/sim/tool/display"
	"ticketing/sim/tool/sweep"
)

// A scoreRow is one line of a scorecard. Every format renders the same rows.
type scoreRow struct {
	Rule      string         `json:"rule"`
	Policy    bool           `json:"policy"` // the rule belongs to the core's policy rather than the contract
	Statement string         `json:"statement"`
	Status    summary.Status `json:"status"`
	Detail    string         `json:"detail"`  // text that follows Status, such as "in 12 seeds"; may be empty
	Command   string         `json:"command"` // reproduces a violation; empty unless the rule is broken
	Known     bool           `json:"known"`   // the rule is broken, but only by known violations
}

func (r *scoreRow) result() string { return strings.TrimSpace(string(r.Status) + " " + r.Detail) }

// scoreRows returns a row for each contract rule, and for each policy rule if the policy was checked. If one of the
// given findings is a violation of a rule, the rule's row repeats that finding's command.
func scoreRows(c *sweep.Total, findings []sweep.Finding) (rows []scoreRow) {
	listed := rule.OfContract
	if c.Summary.Scorecard.Checked(rule.OfPolicy) {
		listed = rule.Every
	}
	for i := range listed.All {
		t, id := c.Summary.Scorecard[i], i.String()
		row := scoreRow{Rule: id, Policy: rule.OfPolicy.Has(i), Statement: rule.Invariants[i].Text, Status: t.Status()}
		switch row.Status {
		case summary.Held:
			row.Detail = "in " + display.Plural(t.Exercised, "seed")
			if !row.Policy {
				row.Detail += ", " + display.Plural(t.Evaluations, "time")
			}
		case summary.NotObservable:
			row.Detail = "for this kind of client"
		case summary.Broken:
			row.Detail = fmt.Sprintf("in %s of %s", display.FormatNumber(t.Broken), display.Plural(t.Exercised, "seed"))
			if row.Command = commandAmong(findings, c, id); row.Command == "" {
				row.Detail += fmt.Sprint(", first in seed ", t.FirstSeed)
				row.Command = ruleCommand(c, i)
			}
			if row.Known = onlyKnown(c, id); row.Known {
				row.Detail += " (known)"
			}
		}
		rows = append(rows, row)
	}
	return rows
}

// commandAmong returns the command of the first finding in which c's client violates the given rule, or "".
func commandAmong(findings []sweep.Finding, c *sweep.Total, id string) string {
	for _, f := range findings {
		if f.Fails() && f.Example.Property == id && f.Example.OnlyClient() == c.OnlyClient() {
			return f.Command
		}
	}
	return ""
}

// ruleCommand returns a command that reruns a seed to reproduce a violation of the given rule, even if it is a known
// one. The command disables the other checks, since one of them might fail first and end the run.
//
// ruleCommand returns "" if the sweep detected nondeterminism, because rerunning the seed might not reproduce the
// violation.
func ruleCommand(c *sweep.Total, i rule.Invariant) string {
	if slices.ContainsFunc(c.Failures(), func(f sweep.Finding) bool { return property.NeedsRepeat(f.Example.Property) }) {
		return ""
	}
	s, t := c.Spec, c.Summary.Scorecard[i]
	// ticketsim refuses to select a rule that the client cannot exercise, so in that case keep the sweep's checks.
	if t.Unobservable == 0 {
		s.Checks = spec.Checks(i.Set())
	}
	return SeedCommand(t.FirstSeed, s)
}

// RuleCommands maps each invariant violated in c to a command that reproduces a violation. It prefers the commands of
// the given [Findings].
func RuleCommands(c *sweep.Total, findings []sweep.Finding) map[string]string {
	commands := map[string]string{}
	for _, row := range scoreRows(c, findings) {
		if row.Command != "" {
			commands[row.Rule] = row.Command
		}
	}
	return commands
}

// ScorecardText returns a table with the status of every invariant in c, and a command for each broken one;
// see [RuleCommands].
func ScorecardText(c *sweep.Total, findings []sweep.Finding) string {
	const format = "  %-20s  %s\n"
	var b strings.Builder
	b.WriteString("contract rules, and how many seeds exercised each:\n")
	for i, row := range scoreRows(c, findings) {
		if i == rule.NumContract {
			b.WriteString("policy rules, which apply only to our core:\n")
		}
		fmt.Fprintf(&b, format, row.Rule, row.result())
		if row.Command != "" {
			fmt.Fprintf(&b, format, "", row.Command)
		}
	}
	return b.String()
}

// ruleRows summarizes the contract, and the policy if it was checked.
func ruleRows(s *summary.Scorecard, detailed bool) []row {
	rows := []row{{Label: "rules", Items: []string{string(summary.NotChecked)}}}
	if s.Checked(rule.OfContract) {
		rows = groupRows(s, rule.OfContract, "rules", "contract", detailed)
	}
	if s.Checked(rule.OfPolicy) {
		rows = append(rows, groupRows(s, rule.OfPolicy, "policy", "policy", detailed)...)
	}
	return rows
}

// groupRows counts a group of rules by status and lists the broken ones. If detailed is set, it also lists the untested
// rules and the least-exercised rule that held.
func groupRows(s *summary.Scorecard, group rule.Set, label, name string, detailed bool) []row {
	counts := []string{fmt.Sprintf("%d of %d %s rules held", len(s.With(summary.Held, group)), group.Len(), name)}
	for _, status := range []summary.Status{summary.NotExercised, summary.NotObservable, summary.NotChecked} {
		if n := len(s.With(status, group)); n > 0 {
			counts = append(counts, fmt.Sprintf("%d %s", n, status))
		}
	}
	rows := []row{{Label: label, Items: counts}}

	var broken []string
	var rarest string
	var fewest uint64
	for i := range group.All {
		switch t := &s[i]; {
		case t.Broken > 0:
			broken = append(broken, i.String()+" in "+display.Plural(t.Broken, "seed"))
		case t.Exercised > 0 && t.Checked > 1 && (rarest == "" || t.Exercised < fewest):
			rarest, fewest = i.String(), t.Exercised
		}
	}
	if broken != nil {
		rows = append(rows, row{Heading: string(summary.Broken) + ":", Items: broken})
	}
	if !detailed {
		return rows
	}

	if rarest != "" {
		rows[0].Items = append(rows[0].Items,
			fmt.Sprintf("the rarest (%s) in %s", rarest, display.Plural(fewest, "seed")))
	}
	for _, status := range []summary.Status{summary.NotExercised, summary.NotObservable} {
		if ids := s.With(status, group); ids != nil {
			rows = append(rows, row{Heading: string(status) + ":", Items: ids})
		}
	}
	return rows
}

// scorecardMarkdown renders the scorecard as a table, which is collapsed unless a rule is broken.
func scorecardMarkdown(c *sweep.Total, findings []sweep.Finding) string {
	var b strings.Builder
	b.WriteString("| rule | result | to reproduce |\n|---|---|---|\n")
	for _, row := range scoreRows(c, findings) {
		if row.Policy {
			row.Rule += " (policy)"
		}
		if row.Status == summary.Broken {
			fmt.Fprintf(&b, "| **%s** | %s | <code>%s</code> |\n", row.Rule, row.result(), escapeMarkdown(row.Command))
		} else {
			fmt.Fprintf(&b, "| %s | %s | |\n", row.Rule, row.result())
		}
	}
	if c.Summary.Scorecard.With(summary.Broken, rule.Every) != nil {
		return "\n" + b.String()
	}
	return "\n<details><summary>Scorecard</summary>\n\n" + b.String() + "\n</details>\n"
}

// scorecardSuite renders the scorecard as a JUnit suite with one test case per rule. Untested rules and rules with only
// known violations are marked as skipped.
func scorecardSuite(name string, c *sweep.Total, findings []sweep.Finding) junitSuite {
	s := junitSuite{Name: "rules of " + name}
	for _, row := range scoreRows(c, findings) {
		switch test := s.testCase(row.Rule); {
		case row.Status == summary.Held:
			test.Output = row.result()
		case row.Status == summary.Broken && !row.Known:
			test.Failure = problemOf(row.Command, row.Statement+"\n"+row.result())
			s.Failures++
		default:
			test.Skipped = problemOf(row.result(), "")
			s.Skipped++
		}
	}
	return s
}
