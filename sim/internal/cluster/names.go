package cluster

import (
	"slices"
	"strings"

	"ticketing/model/fault"
	"ticketing/model/trace"
)

// Secret is the default secret of the simulated clients. No event contains it (rule redact in client/POLICY.md).
const Secret = "sesame"

// Names holds the strings with which the clients and nodes of a cluster are configured.
type Names struct {
	Addrs  []string // at least trace.MaxNodes addresses, assigned to the nodes round-robin
	Secret string   // may be empty
}

// ShortNames is the default.
var ShortNames = &Names{Addrs: []string{"n0:1", "n1:1", "n2:1", "n3:1", "n4:1"}, Secret: Secret}

// LongNames has the addresses of ShortNames, and a secret that is longer than a frame and spans several blocks of
// SHA-256.
var LongNames = &Names{Addrs: ShortNames.Addrs, Secret: strings.Repeat(Secret, 35)}

// LoopbackNames suits a real process: the addresses need no resolver, and the secret is long enough for every wire.
var LoopbackNames = &Names{
	Addrs:  []string{"127.0.0.1:5225", "127.0.0.1:5226", "127.0.0.1:5227", "127.0.0.1:5228", "127.0.0.1:5229"},
	Secret: strings.Repeat(Secret, 3),
}

// useNames sets the addresses and the secret of the run. Address i belongs to node i % Params.Nodes. Each node gets one
// address, or with Params.Aliases as many as n can supply to every node alike.
func (e *env) useNames(n *Names) {
	known := e.p.Nodes
	if e.p.Aliases {
		known = len(n.Addrs) / e.p.Nodes * e.p.Nodes
	}
	e.names.Addrs = n.Addrs[:known]
	e.names.Secret = n.Secret
}

// advertisedAddrs returns, for each node, the address by which replies name it as the leader. That is the last of its
// addresses.
func (e *env) advertisedAddrs() []string { return e.names.Addrs[len(e.names.Addrs)-e.p.Nodes:] }

// keyOf returns the index of key in Params.Keys, or trace.None.
func (e *env) keyOf(key []byte) int16 {
	if i, ok := e.keyIndex[string(key)]; ok {
		return i
	}
	return trace.None
}

// indexKeys prepares keyOf for the keys of a run. It makes a new map, because copies of the cluster share the old one.
func (e *env) indexKeys() {
	e.keyIndex = make(map[string]int16, len(e.p.Keys))
	for i, key := range e.p.Keys {
		e.keyIndex[key] = int16(i)
	}
}

// secretOf returns the secret with which client c is configured. With the fault WrongSecret, the last client has a
// wrong one. That is a matter of configuration, so it lasts for the whole run and not only for a burst.
func (e *env) secretOf(c int) string {
	if e.enabled(fault.WrongSecret) && c == e.p.Clients-1 {
		return "not " + Secret
	}
	return e.names.Secret
}

// setAddr sets the Word of v to an address, and its Node to the node with that address, if there is one.
func (e *env) setAddr(v *trace.Event, addr string) {
	e.addr = append(e.addr[:0], addr...)
	v.Word = e.addr
	if i := slices.Index(e.names.Addrs, addr); i >= 0 {
		v.Node = int16(i % e.p.Nodes)
	}
}
