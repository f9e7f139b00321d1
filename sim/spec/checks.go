package spec

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ticketing/model/rule"
)

// Checks is a set of checks to apply to a run. The zero value selects all of them. The selection affects only what is
// reported, never how a seed is simulated. Some problems are reported regardless of the selection: broken server
// assumptions, client panics and hangs, and errors the client reports about itself.
//
// The text form is a comma-separated list. Each item is "linearizability", "contract", "policy", "invariants" (both
// contract and policy), or the ID of a single invariant. The policy is checked only for this module's core. To select
// the invariants in a [rule.Set], convert it with Checks(set).
type Checks uint64

// Groups of checks, which can be combined with |.
const (
	CheckContract               = Checks(rule.OfContract)
	CheckPolicy                 = Checks(rule.OfPolicy)
	CheckInvariants             = CheckContract | CheckPolicy
	CheckLinearizability Checks = CheckInvariants + 1 // the next bit above the invariant bits

	allChecks = CheckLinearizability | CheckInvariants
)

type namedChecks struct {
	name   string
	checks Checks
}

// checkNames lists the names accepted in the text form. Each group precedes its members.
var checkNames = func() []namedChecks {
	names := []namedChecks{
		{"linearizability", CheckLinearizability}, {"invariants", CheckInvariants},
		{"contract", CheckContract}, {"policy", CheckPolicy},
	}
	for _, r := range rule.Invariants {
		names = append(names, namedChecks{r.ID, Checks(rule.SetOf(r.ID))})
	}
	return names
}()

// Has reports whether c selects all the given checks.
func (c Checks) Has(checks Checks) bool { return c.Intersect(checks) == checks }

// Intersect returns the checks in set that c selects. In both set and the result, zero means none rather than all.
func (c Checks) Intersect(set Checks) Checks { return cmp.Or(c, allChecks) & set }

// Invariants returns the invariants that c selects.
func (c Checks) Invariants() rule.Set {
	return rule.Set(cmp.Or(c, allChecks) & CheckInvariants)
}

// Named yields each name in c's text form, along with the checks that name selects.
func (c Checks) Named(yield func(name string, checks Checks) bool) {
	left := cmp.Or(c, allChecks)
	for _, n := range checkNames {
		if left&n.checks != n.checks {
			continue
		}
		if !yield(n.name, n.checks) {
			return
		}
		left &^= n.checks
	}
}

// Outside returns the names of the checks in c that are missing from set. It groups checks as in the text form, and
// lists a group such as "contract" only if the whole group is missing. Here a zero set means no checks rather than all
// checks.
func (c Checks) Outside(set Checks) (names []string) {
	for name, checks := range c.Named {
		if checks&set == 0 {
			names = append(names, name)
		}
	}
	return names
}

// String returns the text form of c.
func (c Checks) String() string {
	var names []string
	for name := range c.Named {
		names = append(names, name)
	}
	return strings.Join(names, ",")
}

// MarshalText returns the text form of c.
func (c Checks) MarshalText() ([]byte, error) { return []byte(c.String()), nil }

// UnmarshalText parses the text form, returning an error for an unknown name. A list that covers all checks is
// normalized to zero.
func (c *Checks) UnmarshalText(text []byte) error {
	var checks Checks
	for name := range strings.SplitSeq(string(text), ",") {
		i := slices.IndexFunc(checkNames, func(n namedChecks) bool { return n.name == name })
		if i < 0 {
			return fmt.Errorf("%.40q is not linearizability, contract, policy, invariants or the name of a rule", name)
		}
		checks |= checkNames[i].checks
	}
	if checks == allChecks {
		checks = 0
	}
	*c = checks
	return nil
}
