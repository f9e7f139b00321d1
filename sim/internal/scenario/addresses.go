package scenario

import (
	"cmp"

	"ticketing/model/trace"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster/config"
)

// An addressForm is one way in which deployments name their nodes. Clients must compare addresses byte for byte (rule
// moved), so the addresses of each form differ in only one part.
//
// Where one address is a prefix of another, a shorter and a longer one both follow the first. Three nodes then expose a
// prefix comparison in either direction.
type addressForm [trace.MaxNodes]string

// loopbackForms lists the forms that every client supports, including a real process, whose name lookups and network
// interfaces are not simulated.
var loopbackForms = []addressForm{
	// One host with several ports.
	{"127.0.0.1:5225", "127.0.0.1:5226", "127.0.0.1:5227", "127.0.0.1:5228", "127.0.0.1:5229"},
	{"[::1]:5225", "[::1]:5226", "[::1]:5227", "[::1]:5228", "[::1]:5229"},
	// Ports that are prefixes of one another. The longest do not fit a signed 16-bit integer.
	{"127.0.0.1:5225", "127.0.0.1:522", "127.0.0.1:52250", "127.0.0.1:52", "127.0.0.1:52251"},
	// Hosts that are prefixes of one another, on one port.
	{"127.0.0.12:5225", "127.0.0.1:5225", "127.0.0.123:5225", "127.0.0.2:5225", "127.0.0.21:5225"},
	// Both IP versions.
	{"[::1]:5225", "127.0.0.1:5225", "[::1]:52250", "127.0.0.1:52250", "127.0.0.2:5225"},
}

// namedForms lists the forms for clients that pass an address to a dial function without resolving it.
var namedForms = []addressForm{
	// IPv6 hosts on one port.
	{"[2001:db8::12]:5225", "[2001:db8::1]:5225", "[2001:db8::1:12]:5225", "[2001:db8:1::12]:5225",
		"[2001:db8:85a3:8d3:1319:8a2e:370:7348]:5225"},
	// Link-local hosts. The same host in another zone is another machine.
	{"[fe80::1%eth1]:5225", "[fe80::1%eth0]:5225", "[fe80::1%eth10]:5225", "[fe80::2%eth0]:5225", "[fe80::2%25]:5225"},
	// Names that differ in their first label, as in a Kubernetes StatefulSet.
	{"locks-10.locks.svc.test:5225", "locks-1.locks.svc.test:5225", "locks-0.locks.svc.test:5225",
		"locks-2.locks.svc.test:5225", "locks-12.locks.svc.test:5225"},
	// Names that share their first label.
	{"locks.eu.test:5225", "locks.us.test:5225", "locks.eu.test.example:5225", "locks:5225", "locks.eu-2.test:5225"},
}

// addresses gives half of the runs the addresses of a real deployment. It must be called after the fit function, which
// would overwrite them for some clients.
func addresses(p *builder) {
	names := *cmp.Or(p.Names, config.ShortNames)
	if len(names.Addrs) > trace.MaxNodes { // Keep the addresses drawn by confusableNames.
		return
	}

	forms := loopbackForms
	if p.Names != config.LoopbackNames && !p.rarely("scenario.loopback", 3) {
		forms = namedForms
	}
	if i := p.chooseRarely("scenario.addresses", 1+len(forms), choice.ProbOne/2); i > 0 {
		names.Addrs = forms[i-1][:]
		p.Names = &names
	}
}
