package cluster

import (
	"fmt"
	"io"

	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/adapter"
)

// Dump writes the state of the cluster in a form meant for people. It omits the bytes that clients sent, and hence
// their digests. It ignores write errors. As in Step, a panic of a client ends the run with a failure.
func (c *Cluster) Dump(out io.Writer) {
	defer c.recoverClient()
	print := func(format string, args ...any) { fmt.Fprintf(out, format+"\n", args...) }
	e := &c.env
	n := &c.nemesis
	s := &c.servers.server
	now := c.Now()

	print("cluster after step %d at %s: scenario %s, healed=%v", e.log.step, trace.Seconds(now), e.p.Scenario, e.healed)
	for id := range e.queue.Len() {
		if e.queue.Armed(id) {
			earliest, latest := e.queue.Window(id)
			kind, i := e.slot.kindOf(id)
			print("  due at %s..%s: %s %d", trace.Seconds(earliest), trace.Seconds(latest), slotNames[kind], i)
		}
	}

	print("nemesis left=%d down=%d partitioned=%v paused=%d", n.left, n.down, n.partitioned, n.pause.host)
	print("server leader=%d last token=%d", s.Leader, s.Token)
	for i := range s.Locks {
		print("  lock %s %+v", trace.KeyText(int16(i)), s.Locks[i])
	}
	for i := range s.Nodes {
		print("  node %d %+v", i, s.Nodes[i])
	}
	for i := range s.Sessions {
		if v := &s.Sessions[i]; v.Open {
			print("  session %d of client %d with node %d authenticated=%v",
				i, c.clients.dialers[i].client, v.Node, v.Authenticated)
		}
	}

	c.net.Dump(out)
	for i := range c.clients.all {
		c.dumpClient(out, i)
	}
}

func (c *Cluster) dumpClient(out io.Writer, i int) {
	client := &c.clients.all[i]
	now := trace.Seconds(c.clients.local(i))
	fmt.Fprintf(out, "client %d clock=%s closing=%v closed=%v\n", i, now, client.closing, client.closed)
	if inspector, ok := client.process.Client.(adapter.Inspector); ok {
		c.env.enter()
		inspector.Dump(out)
		c.env.leave()
	}

	for k := range client.conns {
		if v := &client.conns[k]; v.id != 0 {
			fmt.Fprintf(out, "  connection %d closed=%v writing=%v\n", v.id, v.closed, v.writing)
		}
	}
	for k := range c.env.p.Callers {
		v := c.workload.of(i, k)
		fmt.Fprintf(out, "  caller %d %v %+v\n", k, v.state, *v)
	}
}

var slotNames = [numSlotKinds]string{"timer of client", "refused dial of client", "turn of caller", "work of node",
	"challenge of session", "timer of leader", "election", "nemesis", "restart of a node", "end of pause",
	"end of faults", "network slot"}

// TraceInFlight emits BytesInFlight for each direction of each connection that has any. Tracing must be on.
func (c *Cluster) TraceInFlight() {
	for i, d := range c.clients.dialers {
		for _, side := range [...]network.Side{network.Dialer, network.Acceptor} {
			if n := c.net.InFlight(network.Conn(i), side); n > 0 {
				e := c.env.begin(trace.BytesInFlight)
				d.describe(e)
				e.Size = n
				e.ToNode = side == network.Dialer
				c.env.emitDetail()
			}
		}
	}
}
