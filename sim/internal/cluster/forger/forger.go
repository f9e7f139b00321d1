// Package forger makes nodes Byzantine: they send forged, malformed and unsolicited replies. Package servers and the
// nemesis decide when a node lies, and this package decides what it sends. To make a lie plausible, it looks at
// packages servers, clients and workload. The only state that it changes there is a session and the token counter.
//
// Start with tamper.go, which lists the ways to replace an honest reply. Replies that answer no request are in
// unsolicited.go and oldgrant.go.
//
// A client cannot always detect a forged reply and must not be blamed for believing one. Before sending a well-formed
// reply with a false token or owner, the forger therefore taints them: it tells the checkers that a forgery affected
// them.
package forger

import (
	"math"

	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/internal/cluster/clients"
	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/internal/cluster/env"
	"ticketing/sim/internal/cluster/servers"
	"ticketing/sim/internal/cluster/workload"
)

// A Forger writes the replies of Byzantine nodes. It keeps no state between replies.
type Forger struct {
	env      env.Handle         `state:"own"`
	p        *config.Params     `state:"own"`
	servers  *servers.Servers   `state:"own"`
	clients  *clients.Clients   `state:"own"`
	workload *workload.Workload `state:"own"`

	// These fields describe the reply being tampered with.
	conn   int32        `state:"scratch"` // the connection to send the reply on
	frame  []byte       `state:"scratch"` // the honest reply, as a correct server would send it
	honest wire.Message `state:"scratch"` // the honest reply, parsed
	forged wire.Message `state:"scratch"` // a copy of honest for tampering functions to modify and send

	field []byte `state:"scratch"` // a buffer for one forged field, such as a key or an address
	out   []byte `state:"scratch"` // an empty, reusable buffer for building the next write; see write
}

// Init connects f to the rest of the cluster.
func (f *Forger) Init(e env.Handle, s *servers.Servers, cs *clients.Clients, w *workload.Workload) {
	f.env, f.p, f.servers, f.clients, f.workload = e, &e.Params, s, cs, w
}

// oneOf picks one of the options uniformly at random. The name labels the draw in replay files.
func (f *Forger) oneOf[T any](name string, options ...T) T {
	return options[f.env.Choose(name, len(options))]
}

// injectHere counts a fault and records it in the trace for f.conn.
func (f *Forger) injectHere(cause fault.Fault) { f.env.InjectAt(cause, f.servers.AtConn(f.conn)) }

// client returns the index of the client that dialed f.conn.
func (f *Forger) client() int { return int(f.env.DialerOf(network.Conn(f.conn)).Client) }

// taint emits a ReplyForged event for each frame, so that the checkers don't blame the client for being misled about
// the frame's token or owner. It also keeps the server from granting those tokens later.
func (f *Forger) taint(frames ...*wire.Message) {
	for _, m := range frames {
		f.skipToken(m.Token)
		e := f.servers.BeginOn(trace.ReplyForged, f.conn)
		f.env.Frames.Describe(e, m)
		f.env.Emit()
	}
}

// skipToken advances the server's token counter so that a forged token is never granted for real. Otherwise the client
// could release the forged grant, be told "not found", and later see the same token granted. That would violate the
// assumption that "not found" is final (a-final).
//
// We usually ignore very large tokens, because the run is unlikely to reach them and advancing that far risks overflow.
// The exception is a token that is just ahead of the counter and safely below the maximum.
func (f *Forger) skipToken(token uint64) {
	const (
		veryHigh = 1 << 62
		margin   = 1 << 16
	)
	last := f.servers.LastToken()
	if token <= last {
		return
	}

	closeAhead := token-last <= margin
	hasHeadroom := token < math.MaxUint64-margin
	if token < veryHigh || closeAhead && hasHeadroom {
		f.servers.SkipTokens(token)
	}
}

// write sends bytes on f.conn, unless the node has closed the connection. To reuse memory, callers should build the
// argument by appending to f.out.
func (f *Forger) write(out []byte) {
	f.out = out[:0]
	if f.servers.IsOpen(f.conn) {
		f.servers.WriteBytes(f.conn, out)
	}
}

// writeHonest sends the honest reply and nothing else.
func (f *Forger) writeHonest() { f.write(append(f.out, f.frame...)) }

// writeBeforeHonest is like write but appends the honest reply to the given bytes.
func (f *Forger) writeBeforeHonest(out []byte) { f.write(append(out, f.frame...)) }

// writeForged sends f.forged instead of the honest reply. It reports both replies to the checkers, so that the client
// is not blamed for believing the forgery or missing the real reply.
func (f *Forger) writeForged() {
	f.taint(&f.honest, &f.forged)
	f.write(f.servers.AppendFrame(f.out, &f.forged))
}

// writeForgedBeforeHonest sends f.forged followed by the honest reply. It reports both replies to the checkers, because
// a client that believes the forgery may ignore the real reply.
func (f *Forger) writeForgedBeforeHonest() {
	f.taint(&f.honest, &f.forged)
	f.writeBeforeHonest(f.servers.AppendFrame(f.out, &f.forged))
}
