package cluster

import (
	"slices"
	"strings"

	"ticketing/model/fault"
	"ticketing/model/trace"
)

// Secret is the simulated clients' default secret. It never appears in an event (rule redact in client/POLICY.md).
const Secret = "sesame"

// Names holds the addresses and secret used to configure a cluster's clients and nodes.
type Names struct {
	Addrs  []string // at least trace.MaxNodes addresses, assigned to the nodes round-robin
	Secret string   // may be empty
}

// ShortNames is the default value for Params.Names.
var ShortNames = &Names{Addrs: []string{"n0:1", "n1:1", "n2:1", "n3:1", "n4:1"}, Secret: Secret}

// LongNames is like ShortNames, but its secret is longer than a frame and spans several SHA-256 blocks.
var LongNames = &Names{Addrs: ShortNames.Addrs, Secret: strings.Repeat(Secret, 35)}

// LoopbackNames is for clients that run as real processes. Its addresses need no DNS lookup, and its secret is long
// enough for both wire formats.
var LoopbackNames = &Names{
	Addrs:  []string{"127.0.0.1:5225", "127.0.0.1:5226", "127.0.0.1:5227", "127.0.0.1:5228", "127.0.0.1:5229"},
	Secret: strings.Repeat(Secret, 3),
}

// useNames sets the run's addresses and secret. Each node normally gets one address. If Params.Aliases is set, n.Addrs
// is divided evenly among the nodes. Address i belongs to node i % Params.Nodes.
func (e *env) useNames(n *Names) {
	known := e.p.Nodes
	if e.p.Aliases {
		known = len(n.Addrs) / e.p.Nodes * e.p.Nodes
	}
	e.names.Addrs = n.Addrs[:known]
	e.names.Secret = n.Secret
}

// advertisedAddrs returns the address used for each node in leader hints. A node with several addresses advertises its
// last one.
func (e *env) advertisedAddrs() []string { return e.names.Addrs[len(e.names.Addrs)-e.p.Nodes:] }

// keyOf returns the index of key in Params.Keys, or trace.None.
func (e *env) keyOf(key []byte) int16 {
	if i, ok := e.keyIndex[string(key)]; ok {
		return i
	}
	return trace.None
}

// indexKeys builds the map used by keyOf. It allocates a new map because clones of the cluster share the old one.
func (e *env) indexKeys() {
	e.keyIndex = make(map[string]int16, len(e.p.Keys))
	for i, key := range e.p.Keys {
		e.keyIndex[key] = int16(i)
	}
}

// secretOf returns client c's configured secret. The WrongSecret fault gives the last client an incorrect secret. This
// models a misconfiguration, so it lasts for the whole run instead of a single burst.
func (e *env) secretOf(c int) string {
	if e.enabled(fault.WrongSecret) && c == e.p.Clients-1 {
		return "not " + Secret
	}
	return e.names.Secret
}

// setAddr sets v.Word to addr and v.Node to the node with that address, if any.
func (e *env) setAddr(v *trace.Event, addr string) {
	e.addr = append(e.addr[:0], addr...)
	v.Word = e.addr
	if i := slices.Index(e.names.Addrs, addr); i >= 0 {
		v.Node = int16(i % e.p.Nodes)
	}
}
