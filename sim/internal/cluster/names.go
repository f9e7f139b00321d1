package cluster

import (
	"strings"

	"ticketing/model/trace"
)

// Secret is the default secret of the simulated clients. No event contains it (rule redact).
const Secret = "sesame"

// Names holds the strings with which the clients and nodes of a cluster are configured.
type Names struct {
	Addrs  []string // at least MaxNodes addresses, assigned to the nodes round-robin
	Secret string   // may be empty
}

var shortNames = &Names{Addrs: []string{"n0:1", "n1:1", "n2:1", "n3:1", "n4:1"}, Secret: Secret}

// LongNames has a secret that is longer than a frame and spans several blocks of SHA-256.
var LongNames = &Names{Addrs: shortNames.Addrs, Secret: strings.Repeat(Secret, 35)}

// useNames completes the options of the cores.
func (e *env) useNames(n *Names) {
	known := e.p.Nodes
	if e.p.Aliases {
		known = len(n.Addrs) / e.p.Nodes * e.p.Nodes
	}
	e.p.Core.Addrs = n.Addrs[:known]
	e.p.Core.Secret = n.Secret
}

// addrs returns the address that each node advertises: the last of its aliases.
func (e *env) addrs() []string { return e.p.Core.Addrs[len(e.p.Core.Addrs)-e.p.Nodes:] }

// keyOf returns the index of key in Params.Keys, or trace.None.
func (e *env) keyOf(key []byte) int16 {
	for i, k := range e.p.Keys {
		if k == string(key) {
			return int16(i)
		}
	}
	return trace.None
}

// secretOf returns the secret with which client c is configured.
func (e *env) secretOf(c int) string {
	if e.p.WrongSecret && c == e.p.Clients-1 {
		return "not " + Secret
	}
	return e.p.Core.Secret
}
