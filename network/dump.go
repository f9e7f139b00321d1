package network

import (
	"fmt"
	"io"
)

// Dump writes a human-readable summary of n, one line per connection, without payloads. It ignores write errors.
func (n *Net) Dump(w io.Writer) {
	fmt.Fprintf(w, "network healed=%v listening=%b partitions=%b\n", n.healed, n.listening, n.partitions)
	for i := range n.conns {
		k := &n.conns[i]
		if k.free() {
			continue
		}
		fmt.Fprintf(w, "  connection %d", i)
		for s, name := range [...]string{"dialer", "acceptor"} {
			p := &k.pipe[s]
			fmt.Fprintf(w, ", %s host %d %s, %d bytes in flight", name, k.host[s], phaseNames[k.phase[s]], p.size())
		}
		fmt.Fprintf(w, ", write pending=%v accepted=%d held=%d\n", k.write.pending, k.write.n, len(k.write.held))
	}
}

var phaseNames = [...]string{"gone", "dialing", "open", "closing"}
