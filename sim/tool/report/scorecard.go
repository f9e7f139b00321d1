package report

import (
	"fmt"
	"slices"
	"strings"

	"ticketing/model/rule"
	"ticketing/sim/property"
	"ticketing/sim/spec"
	"ticketing/sim/summary"
	"ticketing/sim/tool/sweep"
)

// A scoreRow is one line of a scorecard. Every format renders the same rows.
type scoreRow struct {
	Rule      string         `json:"rule"`
	Statement string         `json:"statement"`
	Status    summary.Status `json:"status"`
	Detail    string         `json:"detail"`  // text that follows Status, such as "in 12 seeds"; may be empty
	Command   string         `json:"command"` // reproduces the first violation; empty unless the rule is broken
	Known     bool           `json:"known"`   // the rule is broken, but only by known violations
}

func (r *scoreRow) result() string { return strings.TrimSpace(string(r.Status) + " " + r.Detail) }

func scoreRows(c *sweep.Total) (rows []scoreRow) {
	for i, t := range c.Summary.Scorecard {
		id := rule.Contract[i].ID
		row := scoreRow{Rule: id, Statement: rule.Contract[i].Text, Status: t.Status()}
		switch row.Status {
		case summary.Held:
			row.Detail = "in " + Plural(t.Exercised, "seed") + ", " + Plural(t.Evaluations, "time")
		case summary.NotObservable:
			row.Detail = "for this kind of client"
		case summary.Broken:
			row.Detail = fmt.Sprintf("in %s of %s, first in seed %d",
				FormatNumber(t.Broken), Plural(t.Exercised, "seed"), t.FirstSeed)
			if row.Known = onlyKnown(c, id); row.Known {
				row.Detail += " (known)"
			}
			row.Command = ruleCommand(c, id, t.FirstSeed)
		}
		rows = append(rows, row)
	}
	return rows
}

// ruleCommand returns a command that reruns a seed to reproduce a violation of the given rule, even if it is a known
// one. The command disables the other checks, since one of them might fail first and end the run.
//
// ruleCommand returns "" if the sweep detected nondeterminism, because rerunning the seed might not reproduce the
// violation.
func ruleCommand(c *sweep.Total, id string, seed uint64) string {
	if slices.ContainsFunc(c.Findings, func(f sweep.Finding) bool { return property.NeedsRepeat(f.Example.Property) }) {
		return ""
	}
	s := c.Spec
	s.Checks = spec.Checks(rule.SetOf(id))
	for i := range (rule.SetOf(id) & rule.OfContract).All {
		if c.Summary.Scorecard[i].Unobservable > 0 { // The rule cannot be selected by itself for this client.
			s.Checks = c.Checks
		}
	}
	return SeedCommand(seed, s)
}

// RuleCommands maps each invariant violated in c to a command that reproduces its first violation.
func RuleCommands(c *sweep.Total) map[string]string {
	commands := map[string]string{}
	for _, row := range scoreRows(c) {
		if row.Command != "" {
			commands[row.Rule] = row.Command
		}
	}
	return commands
}

// ScorecardText returns a table with the status of every invariant in c, and a command for each broken one.
func ScorecardText(c *sweep.Total) string {
	const format = "  %-20s  %s\n"
	var b strings.Builder
	b.WriteString("contract rules, and how many seeds exercised each:\n")
	for _, row := range scoreRows(c) {
		fmt.Fprintf(&b, format, row.Rule, row.result())
		if row.Command != "" {
			fmt.Fprintf(&b, format, "", row.Command)
		}
	}
	return b.String()
}

// briefRuleRows counts the contract rules by status and lists the broken ones. It does not count policy rules.
func briefRuleRows(s *summary.Scorecard) []row {
	if len(s.With(summary.NotChecked)) == len(s) {
		return []row{{Label: "rules", Items: []string{string(summary.NotChecked)}}}
	}

	counts := []string{fmt.Sprintf("%d of %d contract rules held", len(s.With(summary.Held)), len(s))}
	for _, status := range []summary.Status{summary.NotExercised, summary.NotObservable, summary.NotChecked} {
		if n := len(s.With(status)); n > 0 {
			counts = append(counts, fmt.Sprintf("%d %s", n, status))
		}
	}
	rows := []row{{Label: "rules", Items: counts}}

	var broken []string
	for i, t := range s {
		if t.Broken > 0 {
			broken = append(broken, rule.Contract[i].ID+" in "+Plural(t.Broken, "seed"))
		}
	}
	if broken != nil {
		rows = append(rows, row{Items: withHeading(string(summary.Broken), broken)})
	}
	return rows
}

// ruleRows is like briefRuleRows, but also lists the untested rules and the least-exercised rule that held.
func ruleRows(s *summary.Scorecard) []row {
	rows := briefRuleRows(s)

	rarest := -1
	for i, t := range s {
		if t.Status() == summary.Held && t.Checked > 1 && (rarest < 0 || t.Exercised < s[rarest].Exercised) {
			rarest = i
		}
	}
	if rarest >= 0 {
		seeds := Plural(s[rarest].Exercised, "seed")
		rows[0].Items = append(rows[0].Items, fmt.Sprintf("the rarest (%s) in %s", rule.Contract[rarest].ID, seeds))
	}

	for _, status := range []summary.Status{summary.NotExercised, summary.NotObservable} {
		if ids := s.With(status); ids != nil {
			rows = append(rows, row{Items: withHeading(string(status), ids)})
		}
	}
	return rows
}

// scorecardMarkdown renders the scorecard as a table, which is collapsed unless a rule is broken.
func scorecardMarkdown(c *sweep.Total) string {
	var b strings.Builder
	b.WriteString("| rule | result | to reproduce |\n|---|---|---|\n")
	for _, row := range scoreRows(c) {
		if row.Status == summary.Broken {
			fmt.Fprintf(&b, "| **%s** | %s | <code>%s</code> |\n", row.Rule, row.result(), escapeMarkdown(row.Command))
		} else {
			fmt.Fprintf(&b, "| %s | %s | |\n", row.Rule, row.result())
		}
	}
	if c.Summary.Scorecard.With(summary.Broken) != nil {
		return "\n" + b.String()
	}
	return "\n<details><summary>Scorecard</summary>\n\n" + b.String() + "\n</details>\n"
}

// scorecardSuite renders the scorecard as a JUnit suite with one test case per rule. Untested rules and rules with only
// known violations are marked as skipped.
func scorecardSuite(name string, c *sweep.Total) junitSuite {
	s := junitSuite{Name: "rules of " + name}
	for _, row := range scoreRows(c) {
		switch test := s.testCase(row.Rule); {
		case row.Status == summary.Held:
			test.Output = row.result()
		case row.Status == summary.Broken && !row.Known:
			test.Failure = &junitProblem{Message: row.Command, Text: row.Statement + "\n" + row.result()}
			s.Failures++
		default:
			test.Skipped = &junitProblem{Message: row.result()}
			s.Skipped++
		}
	}
	return s
}
