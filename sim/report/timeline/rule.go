package timeline

import (
	"regexp"
	"strings"

	"ticketing/checker/invariant"
	"ticketing/sim"
)

// fitting are the rules of properties that have several, by their facts. The first that fits counts, and else the first
// rule of the property.
var fitting = []struct{ property, facts, rule string }{
	{invariant.NoSuchReply, `another lock: .* reads "granted`, "wrong-key"},
	{invariant.NeverSettled, "its connection has ended", "ends-sent"},
	{invariant.NeverSettled, "the Close", "shut-down"},
	{invariant.ReplyIgnored, "was read: granted", "grant-wins"},
	{sim.ContractViolation, "not configured", "one-hint"},
}

// ruleOf is the rule that a client breaks which violates a property, or "". Assumptions are no rules of the client.
func ruleOf(p sim.Property, facts []Evidence) string {
	text := ""
	for _, f := range facts {
		text += f.Text + "\n"
	}
	if named := regexp.MustCompile(`^rule (\S+): `).FindStringSubmatch(text); named != nil {
		return named[1]
	}
	for _, f := range fitting {
		if f.property == p.ID && regexp.MustCompile(f.facts).MatchString(text) {
			return f.rule
		}
	}
	for _, rule := range p.Rules {
		if !strings.HasPrefix(rule, invariant.AssumptionPrefix) {
			return rule
		}
	}
	return ""
}
