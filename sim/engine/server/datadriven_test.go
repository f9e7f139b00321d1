package server_test

import (
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
	"github.com/stretchr/testify/require"

	"ticketing/sim/engine/clock"
	"ticketing/sim/engine/server"
)

var decisions = map[string]server.Decision{
	"refuse-secret": server.RefuseSecret, "expire-secret": server.ExpireSecret,
	"hide-leader": server.HideLeader, "notice-first": server.NoticeFirst, "keep-session": server.KeepSession,
	"close-silently": server.CloseSilently, "reject-overload": server.RejectOverload,
	"answer-busy": server.AnswerBusy, "deny-held-grant": server.DenyHeldGrant,
	"time-out-early": server.TimeOutEarly, "grant-held-lock": server.GrantHeldLock,
	"keep-redirected": server.KeepRedirected,
}

// TestDataDriven runs the scripts in testdata. The commands are:
//
//	reset [nodes=N] [conns=N] [queue=N] [waiters=N] [proposals=N] [regrant] [dies] [lost] [restarts] [restart=SECONDS]
//	      [wire04]
//	open conn=N [node=N]     open a session; with the argument silent, send no challenge
//	send conn=N [hold]       deliver the input (see frames) byte by byte; with hold, do not commit it yet
//	cut conn=N               deliver the input without its last byte
//	closed conn=N            end the connection
//	at s=N [late]            advance the clock; with late, do not expire anything
//	expire k=N               expire the k-th lease or wait that is due
//	leader [node=N] [quiet]  change or remove the leader; with quiet, do not tell the old one
//	commit                   commit all proposals
//	notices node=N leader=N  send L to the node's clients
//	decide DECISION=BOOL     set the result of Host.Decide
//	gap n=N                  skip N tokens before each grant
//	lease s=N                override the duration of leases; 0 ends the override
//	waiters                  print the queue
func TestDataDriven(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		d := &host{}
		datadriven.RunTest(t, path, func(t *testing.T, td *datadriven.TestData) string {
			d.command(t, td)
			return d.output()
		})
	})
	if t.Failed() {
		t.Log("if the new output is intended, run .ci/regenerate")
	}
}

func number(t *testing.T, td *datadriven.TestData, key string, def int) int {
	td.MaybeScanArgs(t, key, &def)
	return def
}

func (d *host) command(t *testing.T, td *datadriven.TestData) {
	conn := int32(number(t, td, "conn", 0))
	node := int16(number(t, td, "node", 0))
	at := clock.Time(number(t, td, "s", 0)) * clock.Second
	switch td.Cmd {
	case "reset":
		nodes := strings.Fields("n0:1 n1:1 n2:1")[:number(t, td, "nodes", 1)]
		d.reset(server.Options{
			Addrs:         nodes,
			Conns:         number(t, td, "conns", 4),
			DriftPPM:      10_000,
			ProposalsMax:  number(t, td, "proposals", 16),
			QueueMax:      number(t, td, "queue", 16),
			WaitersMax:    number(t, td, "waiters", 16),
			Wire04:        td.HasArg("wire04"),
			Regrant:       td.HasArg("regrant"),
			WaitRestart:   uint32(number(t, td, "restart", 0)) * 1000,
			QueueDies:     td.HasArg("dies"),
			QueueLost:     td.HasArg("lost"),
			LeaseRestarts: td.HasArg("restarts"),
		})
	case "open":
		d.Begin(conn, node)
		d.Open(conn)
		if !td.HasArg("silent") {
			d.Challenge(conn, nonce)
		}
	case "send":
		for _, b := range d.frames(conn, strings.Split(td.Input, "\n")...) {
			d.Receive(conn, []byte{b})
		}
		if !td.HasArg("hold") {
			d.commit()
		}
	case "cut":
		frame := d.frames(conn, td.Input)
		d.Receive(conn, frame[:len(frame)-1])
	case "closed":
		d.Closed(conn)
	case "at":
		require.Greater(t, at, d.now, td.Pos)
		if !td.HasArg("late") {
			d.advance(at)
		}
		d.now = at
	case "expire":
		over := d.Expired(d.now)
		w, wait := d.Expire(d.now, number(t, td, "k", 0))
		d.printf("one of %d; a wait: %v, for %s", over, wait, keys[w.Key])
	case "leader":
		d.setLeader(int16(number(t, td, "node", -1)), td.HasArg("quiet"))
		d.printf("leader %d, change %d", d.Leader, d.Changes)
	case "commit":
		d.commit()
	case "notices":
		d.printf("%d sent", d.SendNotices(node, int16(number(t, td, "leader", 0))))
	case "decide":
		for _, a := range td.CmdArgs {
			require.Contains(t, decisions, a.Key, td.Pos)
			d.decisions[decisions[a.Key]] = a.Vals[0] == "true"
		}
	case "gap":
		d.gap = uint64(number(t, td, "n", 0))
	case "lease":
		d.lease = at
	case "waiters":
		for v := range d.Waiters {
			d.printf("o%d for %s, %ds more", v.Owner, keys[v.Key], (v.Ends-d.now)/clock.Second)
		}
	default:
		t.Fatalf("%s: unknown command %s", td.Pos, td.Cmd)
	}
}
