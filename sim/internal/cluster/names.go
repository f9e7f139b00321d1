package cluster

import (
	"strings"

	"ticketing/client/demux"
	"ticketing/client/wire"
	"ticketing/model/trace"
)

// Names are the names in a world, but for its keys.
type Names struct {
	Addrs      []string // of the nodes in turn: MaxNodes or more
	Credential string
	Prefixes   *trace.Prefixes
}

// ShortNames and LongNames differ in length: the long owners and credentials are as long as they can be.
var (
	ShortNames = &Names{[]string{"n0:1", "n1:1", "n2:1", "n3:1", "n4:1"}, trace.Credential, trace.NewPrefixes("", "")}
	LongNames  = &Names{ShortNames.Addrs, strings.Repeat(trace.Credential, wire.MaxCredential)[:wire.MaxCredential],
		trace.NewPrefixes(strings.Repeat("~", demux.MaxPrefix-3), "")}
)

func (e *env) useNames(n *Names) {
	known := e.p.Nodes
	if e.p.Aliases {
		known = len(n.Addrs) / e.p.Nodes * e.p.Nodes
	}
	e.p.Core.Addrs, e.p.Core.Credential = n.Addrs[:known], n.Credential
	e.owners = trace.Owners{Prefixes: n.Prefixes, First: e.p.Core.First}
}

// addrs are the addresses by which the nodes name each other: of the ones that clients know, the last one of each.
func (e *env) addrs() []string { return e.p.Core.Addrs[len(e.p.Core.Addrs)-e.p.Nodes:] }

func (e *env) ownerOf(owner []byte) trace.Owner { return e.owners.Parse(owner, e.lives[:e.p.Clients]) }

func (e *env) keyOf(key []byte) int16 {
	for i, k := range e.p.Keys {
		if k == string(key) {
			return int16(i)
		}
	}
	return -1
}
