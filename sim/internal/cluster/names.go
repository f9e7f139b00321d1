package cluster

import (
	"bytes"
	"fmt"
	"strings"

	"ticketing/client/demux"
	"ticketing/client/wire"
	"ticketing/model/trace"
)

// Credential is the secret with which simulated clients authenticate. No event contains it (rule redact).
const Credential = "sesame"

// Names holds the strings with which the clients and nodes of a cluster are configured.
type Names struct {
	Addrs      []string // at least MaxNodes addresses, assigned to the nodes round-robin
	Credential string
	Prefixes   *Prefixes
}

// Prefixes holds a distinct identity for each incarnation of each client. The cluster passes it to the core as
// demux.Options.Prefix and does not care how, or whether, it appears in owners.
type Prefixes [MaxClients][trace.MaxIncarnations]string

// NewPrefixes returns identities that consist of start, three distinguishing bytes, and end.
func NewPrefixes(start, end string) *Prefixes {
	var p Prefixes
	for c := range p {
		for incarnation := range p[c] {
			p[c][incarnation] = fmt.Sprintf("%sc%d%c%s", start, c, 'a'+incarnation, end)
		}
	}
	return &p
}

var shortNames = &Names{
	Addrs:      []string{"n0:1", "n1:1", "n2:1", "n3:1", "n4:1"},
	Credential: Credential,
	Prefixes:   NewPrefixes("", ""),
}

// LongNames has a credential and prefixes of the maximum length.
var LongNames = &Names{
	Addrs:      shortNames.Addrs,
	Credential: strings.Repeat(Credential, wire.MaxCredential)[:wire.MaxCredential],
	Prefixes:   NewPrefixes(strings.Repeat("~", demux.MaxPrefix-3), ""),
}

// useNames completes the options of the cores.
func (e *env) useNames(n *Names) {
	known := e.p.Nodes
	if e.p.Aliases {
		known = len(n.Addrs) / e.p.Nodes * e.p.Nodes
	}
	e.p.Core.Addrs = n.Addrs[:known]
	e.p.Core.Credential = n.Credential
	e.prefixes = n.Prefixes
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

// redact returns a copy of data in which asterisks replace Credential. The copy is valid until the next call.
func (e *env) redact(data []byte) []byte {
	e.redacted = append(e.redacted[:0], data...)
	for rest := e.redacted; ; {
		i := bytes.Index(rest, []byte(Credential))
		if i < 0 {
			return e.redacted
		}
		rest = rest[i+copy(rest[i:], "******"):]
	}
}
