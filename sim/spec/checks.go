package spec

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ticketing/model/rule"
)

// Checks is a set of checks. The zero value selects all. No selection changes the trace of a seed, and every run
// detects a broken server assumption, and a client that panics, hangs or finds a fault in itself.
//
// The text form is a comma-separated list of "linearizability", "contract", "policy", "invariants" for those two
// together, and IDs of single invariants. The policy binds only this module's core, and is not checked for any other
// client. Checks(set) selects the invariants of an [rule.Set].
type Checks uint64

// The kinds of checks. Combine them with |.
const (
	CheckContract               = Checks(rule.OfContract)
	CheckPolicy                 = Checks(rule.OfPolicy)
	CheckInvariants             = CheckContract | CheckPolicy
	CheckLinearizability Checks = CheckInvariants + 1 // the bit after those of the invariants

	allChecks = CheckLinearizability | CheckInvariants
)

type namedChecks struct {
	name   string
	checks Checks
}

// checkNames lists the names of the text form, each group before its members.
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

// Intersect returns the checks in set that c selects. For set and for the result, zero means none.
func (c Checks) Intersect(set Checks) Checks { return cmp.Or(c, allChecks) & set }

// Invariants returns the invariants that c selects.
func (c Checks) Invariants() rule.Set {
	return rule.Set(cmp.Or(c, allChecks) & CheckInvariants)
}

// Named yields the items of the text form of c: the name of each, and the checks that it selects.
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

// Outside returns the items in the text form of c that select none of the checks in set. A group such as "contract" is
// thus returned only if set lacks all its members. Here, a set of zero is empty.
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

// UnmarshalText parses the text form, and returns an error for an unknown name. A list of all checks gives zero.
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
