package server_test

import (
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
	"github.com/stretchr/testify/require"

	"ticketing/sim/clock"
	"ticketing/sim/server"
)

var decisions = map[string]server.Decision{
	"refuse-credential": server.RefuseCredential, "expire-credential": server.ExpireCredential,
	"hide-leader": server.HideLeader, "notice-first": server.NoticeFirst, "keep-session": server.KeepSession,
	"close-silently": server.CloseSilently, "reject-overload": server.RejectOverload,
	"answer-busy": server.AnswerBusy, "deny-held-grant": server.DenyHeldGrant,
	"time-out-early": server.TimeOutEarly, "grant-held-lock": server.GrantHeldLock,
}

// TestStories plays the stories in testdata. Their commands:
//
//	reset [nodes=N] [conns=N] [queue=N] [waiters=N] [proposals=N] [cap=MS] [dies] [lost] [restarts] [restart=MS]
//	open conn=N [node=N]     a connection
//	send conn=N [hold]       the lines that follow arrive on it; hold: the node does not commit them yet
//	cut conn=N               the line that follows arrives on it without its end
//	closed conn=N            it has ended
//	at ms=N [late]           time passes until then; late: leases and waits do not end
//	expire k=N               the k-th lease or wait that is over ends
//	leader [node=N] [quiet]  the leader, or none; quiet: the old one does not learn of it
//	commit                   nodes commit what they hold
//	notices node=N leader=N  L
//	decide DECISION=true     from here on
//	gap n=N                  how many tokens are left out before each
//	lease ms=N               how long grants last; 0: their leases
//	waiters                  the queued acquires
func TestStories(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		d := &driver{}
		datadriven.RunTest(t, path, func(t *testing.T, td *datadriven.TestData) string {
			d.command(t, td)
			return d.output()
		})
	})
}

func number(t *testing.T, td *datadriven.TestData, key string, def int) int {
	td.MaybeScanArgs(t, key, &def)
	return def
}

func (d *driver) command(t *testing.T, td *datadriven.TestData) {
	conn, node := int32(number(t, td, "conn", 0)), int16(number(t, td, "node", 0))
	at := clock.Time(number(t, td, "ms", 0)) * clock.Millisecond
	switch td.Cmd {
	case "reset":
		nodes := strings.Fields("n0:1 n1:1 n2:1")[:number(t, td, "nodes", 1)]
		d.reset(server.Options{Addrs: nodes, Conns: number(t, td, "conns", 4), DriftPPM: 10_000,
			ProposalsMax: number(t, td, "proposals", 16), QueueMax: number(t, td, "queue", 16),
			WaitersMax: number(t, td, "waiters", 16), LeaseCap: uint32(number(t, td, "cap", 60_000)),
			WaitRestart: uint32(number(t, td, "restart", 0)),
			QueueDies:   td.HasArg("dies"), QueueLost: td.HasArg("lost"), LeaseRestarts: td.HasArg("restarts")})
	case "open":
		d.open(conn, node, false)
	case "send":
		d.Receive(conn, []byte(td.Input+"\n"))
		if !td.HasArg("hold") {
			d.commit()
		}
	case "cut":
		d.Receive(conn, []byte(td.Input))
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
		for _, v := range d.Waiters {
			d.printf("%s for %s, %dms more", d.owners[v.Owner.N], keys[v.Key], (v.Ends-d.now)/clock.Millisecond)
		}
	default:
		t.Fatalf("%s: no command %s", td.Pos, td.Cmd)
	}
}
