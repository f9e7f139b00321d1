package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"ticketing/model/rule"
	"ticketing/sim"
	"ticketing/sim/spec"
	"ticketing/sim/tool/display"
	"ticketing/sim/tool/exit"
	"ticketing/sim/tool/explore"
)

// checksOf returns the names of the model checker's checks: first the ones the user selected, then the ones that are
// always enabled. It omits checks that cannot fail in the model checker's short runs.
func checksOf(selected spec.Checks) (names []string) {
	for name, checks := range selected.Named {
		if checks&^spec.Checks(explore.CannotFail) != 0 {
			names = append(names, name)
		}
	}
	return append(names, "server assumptions", "crashes", "livelock")
}

// searchedInstants tells the user which points in simulated time a search covers.
const searchedInstants = "only the instants at which something becomes possible, such as a timeout or the earliest " +
	"end of a delay; those in between are not searched, and the sweep samples them"

// An exploration is the result of model-checking one scope.
type exploration struct {
	Scope    string  `json:"scope"`
	Complete bool    `json:"complete"` // see explore.Report.Complete
	Seconds  float64 `json:"seconds"`
	explore.Report
	Bounds     explore.Size `json:"bounds"`
	Checked    []string     `json:"checked"`
	CannotFail []string     `json:"cannot_fail"` // selected invariants that cannot be violated in any scope
	Time       string       `json:"time"`        // which instants were searched
	Goal       string       `json:"goal"`
	Reached    reach        `json:"reached"`
	Collision  float64      `json:"collision_probability"`

	Counterexample string `json:"counterexample,omitempty"` // formatted text, ending with Command
	Command        string `json:"command,omitempty"`        // reproduces the violation

	spec  sim.Spec
	stats bool // print the statistics too
}

// reason returns a short phrase explaining why a search that found no violation is not complete.
func (x *exploration) reason() string {
	switch {
	case x.Limit == explore.LimitStop:
		return string(x.Limit)
	case x.Limit != explore.LimitNone:
		return fmt.Sprintf("limit: %v", x.Limit)
	case !x.GoalReached:
		return "goal not reached"
	}
	return "never evaluated: " + strings.Join(x.Unevaluated, ", ")
}

// whyUnknown is like reason, but returns a full sentence for use in an error message.
func (x *exploration) whyUnknown() string {
	switch {
	case x.Limit == explore.LimitMemory:
		return fmt.Sprintf("the worker process was killed or ran out of memory after %s; each state takes about "+
			"20 bytes, so lower --max-states if memory is short", display.Plural(x.States, "state"))
	case x.Limit != explore.LimitNone:
		return fmt.Sprintf("not all states were visited (%s)", x.reason())
	case !x.GoalReached:
		return fmt.Sprintf("with this client and these bounds, no path reaches the goal (%s)", x.Goal)
	}
	return "no path exercised " + strings.Join(x.Unevaluated, ", ")
}

// failure converts x.Violation to an error with an exit status.
func (x *exploration) failure() error {
	v := x.Violation
	return exit.WithVerdict(v.Verdict, fmt.Sprintf("%s: %v of %s", x.Scope, v.Verdict, v.Property))
}

func (x *exploration) print(t *tool) {
	w := t.out
	headline := func(format string, args ...any) { fmt.Fprint(w, t.headline(fmt.Sprintf(format, args...))) }
	switch done := effort(x.States, x.Histories, x.Seconds); {
	case x.Violation != nil:
		headline("%s: violation of %s, after %.1f s", x.Scope, x.Violation.Property, x.Seconds)
	case x.Complete:
		headline("%s: complete, %s; all passed", x.Scope, done)
	case x.Exhausted():
		headline("%s: unknown (%s), %s", x.Scope, x.reason(), done)
	case x.Limit == explore.LimitMemory: // The worker died, so only the state count is available.
		headline("%s: incomplete (%s), %s in %.1f s; see --max-states",
			x.Scope, x.reason(), display.Plural(x.States, "state"), x.Seconds)
		printSize(w, x.Bounds)
		return
	default:
		headline("%s: incomplete (%s), %s", x.Scope, x.reason(), done)
	}
	printSize(w, x.Bounds)
	if x.Violation == nil {
		printRow(w, "time", "%s", x.Time)
	}
	printRow(w, "checked", "%s", strings.Join(x.Checked, ", "))
	if x.Violation == nil {
		printCannotFail(w, x.CannotFail)
		x.printGoal(w)
		x.Reached.print(w)
		printRow(w, "collision", "probability %.1e that a fingerprint collision hid a state", x.Collision)
	}
	if x.stats {
		number := display.FormatNumber[uint64]
		printRow(w, "search", "%s steps, %s pruned by symmetry, depth %d, %s states/s, digest %016x",
			number(x.Steps), number(x.Symmetric), x.Depth,
			formatRate(x.States, time.Duration(x.Seconds*1e9)), x.Digest)
	}
	fmt.Fprint(w, x.Counterexample)
}

// printGoal writes whether the scope's goal was reached. It writes nothing if the search stopped too early to tell.
func (x *exploration) printGoal(w io.Writer) {
	switch {
	case x.GoalReached:
		printRow(w, "goal reached", "%s", x.Goal)
	case x.Exhausted():
		printRow(w, "goal missed", "%s", x.Goal)
	}
}

func printCannotFail(w io.Writer, ids []string) {
	if len(ids) > 0 {
		printRow(w, "cannot fail", "%s: they need the longer runs of a sweep", strings.Join(ids, ", "))
	}
}

// idsOf returns the IDs of the invariants in set. The result is never nil, so an empty set encodes as [] in JSON.
func idsOf(set rule.Set) []string {
	ids := []string{}
	for i := range set.All {
		ids = append(ids, i.String())
	}
	return ids
}

func effort(states, histories uint64, seconds float64) string {
	return fmt.Sprintf("%s and %s in %.1f s",
		display.Plural(states, "state"), display.Plural(histories, "distinct history"), seconds)
}

func printSize(w io.Writer, s explore.Size) {
	printRow(w, "bounds", "%s, %s, %s, %s per client, %s per caller",
		display.Plural(s.Nodes, "node"), display.Plural(s.Keys, "key"), display.Plural(s.Clients, "client"),
		display.Plural(s.Calls, "concurrent caller"), display.Plural(s.Rounds, "acquire"))

	label := "fault budgets"
	for _, b := range s.Faults {
		printRow(w, label, "at most %s per path: %s (%s)", display.Plural(b.Max, "time"), b.About, b.Fault)
		label = ""
	}
	if len(s.Faults) == 0 {
		printRow(w, label, "none")
	}
}

// printRow writes an indented label followed by formatted, word-wrapped text.
func printRow(w io.Writer, label, format string, args ...any) {
	fmt.Fprint(w, display.Wrap(fmt.Sprintf("    %-14s ", label)+fmt.Sprintf(format, args...), 19))
}

func listOrNone(names []string) string { return cmp.Or(strings.Join(names, ", "), "none") }

// A reach lists the invariants that a search exercised, meaning the client had an opportunity to violate them.
type reach struct {
	Rules  []string `json:"rules"`  // basic protocol rules
	Others []string `json:"others"` // contract guarantees and policy rules
}

func reachOf(set rule.Set) reach {
	r := reach{Rules: []string{}, Others: []string{}}
	for _, x := range rule.Invariants {
		switch {
		case set&rule.SetOf(x.ID) == 0:
		case x.Kind == rule.Basic:
			r.Rules = append(r.Rules, x.ID)
		default:
			r.Others = append(r.Others, x.ID)
		}
	}
	return r
}

func (r reach) print(w io.Writer) {
	var contract, policy []string
	for _, id := range slices.Concat(r.Rules, r.Others) {
		if rule.KindOf(id) == rule.Policy {
			policy = append(policy, id)
		} else {
			contract = append(contract, id)
		}
	}
	printRow(w, "rules reached", "%d of %d contract rules: %s", len(contract), rule.NumContract, listOrNone(contract))
	printRow(w, "also reached", "%d of %d policy rules: %s", len(policy), rule.NumInvariants-rule.NumContract,
		listOrNone(policy))
}

// An explorationTotal aggregates the results of several scopes.
type explorationTotal struct {
	Scopes    int     `json:"scopes"`    // number of scopes selected
	Completed int     `json:"completed"` // number of scopes whose search is complete
	Skipped   int     `json:"skipped"`   // large scopes that were not selected
	States    uint64  `json:"states"`
	Histories uint64  `json:"histories"`
	Seconds   float64 `json:"seconds"`
	Reached   reach   `json:"reached"`
	Missed    reach   `json:"not_reached"` // selected invariants that can fail but were never exercised

	CannotFail []string `json:"cannot_fail"`

	rules rule.Set
}

func (t *explorationTotal) add(x *exploration) {
	if x.Complete {
		t.Completed++
	}
	t.States += x.States
	t.Histories += x.Histories
	t.Seconds += x.Seconds
	t.rules |= x.Rules
	t.Reached = reachOf(t.rules)
	t.Missed = reachOf(x.spec.Checks.Invariants() &^ explore.CannotFail &^ t.rules)
	t.CannotFail = x.CannotFail
}

func (t *explorationTotal) print(to *tool) {
	w := to.out
	line := fmt.Sprintf("together: %d of %d scopes complete, %s",
		t.Completed, t.Scopes, effort(t.States, t.Histories, t.Seconds))
	if t.Completed == t.Scopes {
		line += "; all passed"
	}
	fmt.Fprint(w, to.headline(line))
	t.Reached.print(w)
	printRow(w, "not reached", "%s", listOrNone(slices.Concat(t.Missed.Rules, t.Missed.Others)))
	printCannotFail(w, t.CannotFail)
	if t.Skipped > 0 {
		printRow(w, "skipped", "%s; see --all", display.Plural(t.Skipped, "large scope"))
	}
}
