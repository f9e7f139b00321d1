package config

import (
	"cmp"
	"strings"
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

// Addrs returns the addresses with which the clients are configured. Each node normally gets one address. If p.Aliases
// is set, Names.Addrs is divided evenly among the nodes. Address i belongs to node i % p.Nodes.
func (p *Params) Addrs() []string {
	all := cmp.Or(p.Names, ShortNames).Addrs
	if p.Aliases {
		return all[:len(all)/p.Nodes*p.Nodes]
	}
	return all[:p.Nodes]
}

// AdvertisedAddrs returns the address used for each node in leader hints. A node with several addresses advertises its
// last one.
func (p *Params) AdvertisedAddrs() []string {
	addrs := p.Addrs()
	return addrs[len(addrs)-p.Nodes:]
}

// Secret returns the secret that the nodes accept.
func (p *Params) Secret() string { return cmp.Or(p.Names, ShortNames).Secret }
