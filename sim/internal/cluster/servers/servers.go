// Package servers runs the lock server's nodes. The lock logic is a state machine in package server. This package owns
// that machine, connects it to the network, elects its leaders, decides when it acts, and injects the nodes' faults. It
// uses packages config, frames and env, and calls a [Forger] for replies that lie.
//
// To follow a request, read request.go, commit.go and reply.go in that order. The state machine calls back through
// host.go. A session is a node's end of a connection. A proposal is a request that a node has accepted but not yet
// committed. A deposed leader has been replaced but does not know it yet.
//
// A reply can be late for these reasons:
//
//   - The lock is held, so the acquire waits in its queue (package server).
//   - A new leader restarts every queued acquire's wait, and may lengthen it (server.Server.BecomeLeader).
//   - Every commit takes time, and a slow node takes much longer (slow.go).
//   - The node commits later requests first, or holds back a committed reply (reorder.go).
//   - The node is late with its challenge, so the client cannot send the request (handshake.go).
//   - The node is paused, which postpones all of its actions (packages nemesis and env).
//   - The network delays, stalls or blocks the bytes (package network).
//
// On wire 0.4, a cluster has 1, 3 or 5 nodes, and a wait of 0 is a try-lock. A node replies I (indeterminate) when it
// loses a request, and sometimes even after committing one.
package servers

import (
	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/state"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/engine/clock"
	"ticketing/sim/engine/server"
	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/internal/cluster/env"
)

// Servers runs all nodes of the lock server. In its methods, n is a node index, and c indexes both a network connection
// and the corresponding server session.
type Servers struct {
	env    env.Handle     `state:"own"`
	p      *config.Params `state:"own"`
	forger Forger         `state:"own"`

	server   server.Server  // state machine for all nodes, including the committed locks
	deaf     []bool         // whether the node ignores input, by connection
	written  []uint64       // bytes written by the node, by connection
	delayed  []delayedFrame // replies that nodes have committed but not yet written
	broken   [trace.MaxNodes]failureMode
	busy     bool     `state:"unexplored: no scope has a recovery phase"` // see SetBusy
	slow     slowdown `state:"unexplored: no scope has a slow node"`
	selfTest selfTest `state:"unexplored: no scope's server breaks an assumption"`
	scratch  []byte   `state:"scratch"`
}

// A Forger makes a node misbehave on connection c. Package forger implements it, and documents the methods.
type Forger interface {
	TamperWith(c int32, honest []byte)
	SendUnsolicited(c int32, f fault.Fault)
	AnswerLeaderCheck(c int32, check *wire.Message)
	MaybeRepeatOldGrant(c int32)
}

// Init connects s to the rest of the cluster, and registers the actions that s schedules.
func (s *Servers) Init(e env.Handle, forger Forger) {
	s.env, s.p, s.forger = e, &e.Params, forger
	s.server.Host = host{s}

	hostOfConn := func(c int) network.Host { return network.Host(s.NodeOf(int32(c))) }
	e.Register(env.NodeWork, env.SlotUse{
		Count: func(p *config.Params) int { return p.Nodes },
		Fire:  func(n int) { s.work(int16(n)) },
		Host:  func(n int) network.Host { return network.Host(n) },
	})
	e.Register(env.LateChallenge, env.SlotUse{
		Count: lateChallengeSlots,
		Fire:  func(c int) { s.challenge(int32(c)) },
		Host:  hostOfConn,
	})
	e.Register(env.DelayedReply, env.SlotUse{
		Count: delayedReplySlots,
		Fire:  func(c int) { s.sendDelayed(int32(c)) },
		Host:  hostOfConn,
	})
	e.Register(env.LeaderTimer, env.SlotUse{
		Count: env.One,
		Fire:  func(int) { s.expire() },
		Host:  func(int) network.Host { return network.Host(s.server.Leader) },
	})
	e.Register(env.Election, env.SlotUse{Count: env.One, Fire: func(int) { s.elect() }})
	e.Register(env.LeaderFreeze, env.SlotUse{Count: env.OneUnlessScope, Fire: func(int) { s.freezeLeader() }})
}

// Reset prepares the server for a new run, with all nodes listening and no leader yet. It also fills in the server
// options that are derived from other parameters.
func (s *Servers) Reset() {
	p := s.p
	o := &p.Server.Options
	o.Addrs = p.AdvertisedAddrs()
	o.Secret = p.Secret()
	o.Wire04 = p.Traits.Wire == trace.Wire04
	o.Conns = p.Net.Conns
	o.Keys = len(p.Keys)
	o.WaitersMax = len(p.Keys) * o.QueueMax
	// A new leader restarts each finite wait, and extends it to the workload's longest.
	o.WaitRestart = trace.RoundUpToSeconds(p.Workload.WaitsMax)
	o.DriftPPM = p.DriftPPM
	s.server.Reset(o)

	for i := range s.server.Nodes {
		s.server.Nodes[i].Clock = clock.NewLocal(0, s.env.DrawDrift(p.DriftPPM))
		s.env.Net.SetListening(network.Host(i), true)
	}

	s.deaf = state.Resize(s.deaf, p.Net.Conns)
	clear(s.deaf)
	clear(s.broken[:])
	s.busy = false
	s.slow = slowdown{}
	s.selfTest = selfTest{}
	s.delayed = s.delayed[:0]
	s.written = state.Resize(s.written, p.Net.Conns) // Each entry is cleared when a node accepts the connection.
}

// Start elects the first leader, and breaks the followers that are to be broken from the start.
func (s *Servers) Start() {
	s.becomeLeader(int16(s.env.Choose("server.elect", s.p.Nodes)))
	s.breakFollowers()
}

// CopyFrom copies src's state into s when the cluster is cloned.
func (s *Servers) CopyFrom(src *Servers) {
	s.server.CopyFrom(&src.server)
	s.deaf = append(s.deaf[:0], src.deaf...)
	s.written = append(s.written[:0], src.written...)
	s.delayed = append(s.delayed[:0], src.delayed...)
	s.broken = src.broken
	s.busy = src.busy
	s.slow = src.slow
	s.selfTest = src.selfTest
}

// Encode appends the servers' state for the model checker. The exact number of bytes written on a connection is
// irrelevant, so the encoding records only whether the node has sent its first frame.
func (s *Servers) Encode(e *state.Encoder) {
	e.Dst = s.server.AppendState(s.env.Now(), e.Dst)
	for c, deaf := range s.deaf {
		open := s.server.Sessions[c].Open
		e.Bool(open && deaf, open && s.written[c] > 0)
	}
	e.Uint(uint64(len(s.delayed)))
	for i := range s.delayed {
		e.Uint(uint64(s.delayed[i].conn))
		e.Bytes(s.delayed[i].bytes())
	}
	for _, b := range s.broken[:s.p.Nodes] {
		e.Uint(uint64(b))
	}
}

// begin starts an event for node n.
func (s *Servers) begin(kind trace.Kind, n int16) *trace.Event {
	e := s.env.Begin(kind)
	e.Node = n
	return e
}

// BeginOn starts an event for connection c and the node that serves it.
func (s *Servers) BeginOn(kind trace.Kind, c int32) *trace.Event {
	e := s.begin(kind, s.server.Sessions[c].Node)
	s.env.DialerOf(network.Conn(c)).Describe(e)
	return e
}

// AtConn returns the fault target for connection c and the node that serves it.
func (s *Servers) AtConn(c int32) env.Target { return s.env.AtConn(s.NodeOf(c), network.Conn(c)) }
