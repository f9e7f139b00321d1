package server_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/wire"
	"ticketing/sim/engine/clock"
	"ticketing/sim/engine/server"
)

// start resets d to a two-node server whose policies depend on seed.
func start(d *host, seed uint64) *host {
	d.reset(server.Options{Addrs: []string{"n0:1", "n1:1"}, Conns: 6, ProposalsMax: 4, QueueMax: 6, WaitersMax: 14,
		Regrant: seed%7 < 3, WaitRestart: 20_000, DriftPPM: 100,
		QueueDies: seed%2 == 0, QueueLost: seed%3 == 0, LeaseRestarts: seed%5 == 0})
	return d
}

// randomStep draws a step that can be applied to several hosts.
func randomStep(r *rand.Rand, i int) func(d *host) {
	pause := clock.Time(r.IntN(3000)) * clock.Millisecond
	c := int32(r.IntN(6))
	key := keys[r.IntN(len(keys))]
	after := func(act func(d *host)) func(d *host) {
		return func(d *host) { d.advance(d.now + pause); act(d) }
	}
	switch k := r.IntN(100); {
	case k < 40:
		text := fmt.Sprintf("acquire %s, owner %d, wait %d, lease %d", key, i%9, r.IntN(3)*r.IntN(60), 1+r.IntN(30))
		return after(func(d *host) { d.Receive(c, frames(text)); d.commit() })
	case k < 80:
		back := uint64(r.IntN(3))
		return after(func(d *host) {
			d.Receive(c, frames(fmt.Sprintf("release %s, token %d", key, d.Token-min(d.Token, back))))
			d.commit()
		})
	case k < 90:
		return after(func(d *host) { d.Closed(c); d.open(c, int16(c)%2) })
	case k < 95:
		what := server.Decision(r.IntN(int(server.GrantHeldLock) + 1))
		return after(func(d *host) { d.decisions[what] = !d.decisions[what] })
	}
	leader := int16(r.IntN(3) - 1)
	return after(func(d *host) { d.setLeader(leader, false) })
}

// A cloned server and a reused one both behave like a fresh one.
func TestCloneAndReset(t *testing.T) {
	used := &host{}
	clone := &host{}
	written := 0
	for seed := range uint64(30) {
		r := rand.New(rand.NewPCG(seed, 0))
		d := start(&host{}, seed)
		start(used, seed)
		start(clone, seed+1)
		for i := range 300 {
			if i == 100 {
				clone.CopyFrom(&d.Server)
				clone.now = d.now
				clone.queued = append([]uint64{}, d.queued...)
				maps.Copy(clone.decisions, d.decisions)
			}
			step := randomStep(r, i)
			step(d)
			step(used)
			want := d.output()
			require.Equal(t, want, used.output(), "seed %d, step %d", seed, i)
			if i >= 100 {
				step(clone)
				require.Equal(t, want, clone.output(), "seed %d, step %d", seed, i)
			}
			written += len(want)
		}
		require.Equal(t, d.AppendState(d.now, nil), used.AppendState(used.now, nil))
		require.Equal(t, d.AppendState(d.now, nil), clone.AppendState(clone.now, nil))
	}
	require.Greater(t, written, 50_000)
}

// AppendState distinguishes states if and only if the difference can affect behaviour.
func TestState(t *testing.T) {
	state := func(began clock.Time, change func(d *host)) string {
		d := start(&host{}, 1) // LeaseRestarts is off, so Lock.Began matters
		d.advance(began)
		d.open(0, 0)
		d.open(1, 0)
		d.Receive(0, frames("acquire a, owner 1, lease 20", "acquire a, owner 2, wait 10, lease 20"))
		d.commit()
		d.Receive(1, frames("acquire b, owner 3, wait 5, lease 20"))
		d.Receive(1, frames("acquire c")[:1])
		change(d)
		return string(d.AppendState(d.now, nil))
	}
	same := state(0, func(*host) {})
	require.Equal(t, same, state(clock.Second, func(*host) {}), "time itself does not matter")
	require.Equal(t, same, state(0, func(d *host) { d.Sessions[2].Incarnation++ }))
	seen := map[string]int{same: -1}
	for i, change := range []func(d *host){
		func(d *host) { d.now++ },
		func(d *host) { d.Token++ },
		func(d *host) { d.Leader = 1 },
		func(d *host) { d.Leader = -1 },
		func(d *host) { d.Locks[0] = server.Lock{} },
		func(d *host) { d.Locks[0].Owner = 7 },
		func(d *host) { d.Locks[0].Token = 7 },
		func(d *host) { d.Locks[0].Lease = 7 },
		func(d *host) { d.Locks[0].Began-- },
		func(d *host) { d.Locks[0].Ends++ },
		func(d *host) { d.Locks[0].Ends = clock.Never },
		func(d *host) { d.Locks[0].Queue = nil },
		func(d *host) { d.Locks[0].Queue[0].Key = 1 },
		func(d *host) { d.Locks[0].Queue[0].Lease = 7 },
		func(d *host) { d.Locks[0].Queue[0].Owner = 7 },
		func(d *host) { d.Locks[0].Queue[0].Reply.Conn = 1 },
		func(d *host) { d.Locks[0].Queue[0].Reply.Incarnation++ },
		func(d *host) { d.Locks[0].Queue[0].Ends++ },
		func(d *host) { d.Nodes[1].Up = false },
		func(d *host) { d.Nodes[1].Leads = true },
		func(d *host) { d.Nodes[1].KnownLeader = 1 },
		func(d *host) { d.Nodes[1].Clock = clock.NewLocal(0, 50) },
		func(d *host) { d.Nodes[0].Proposals = nil },
		func(d *host) { d.Nodes[0].Proposals[0].Op = wire.OpRelease },
		func(d *host) { d.Nodes[0].Proposals[0].Refuse = true },
		func(d *host) { d.Nodes[0].Proposals[0].Key = 2 },
		func(d *host) { d.Nodes[0].Proposals[0].Owner = 7 },
		func(d *host) { d.Nodes[0].Proposals[0].Token = 7 },
		func(d *host) { d.Nodes[0].Proposals[0].Wait = 7 },
		func(d *host) { d.Nodes[0].Proposals[0].Lease = 7 },
		func(d *host) { d.Nodes[0].Proposals[0].Reply.Conn = 0 },
		func(d *host) { d.Sessions[1].Open = false },
		func(d *host) { d.Sessions[1].Authenticated = false },
		func(d *host) { d.Open(2) },
		func(d *host) { d.Open(2); d.Challenge(2, nonce) },
		func(d *host) { d.Open(2); d.Challenge(2, nonce[1:]) },
		func(d *host) { d.Sessions[1].Node = 1 },
		func(d *host) { d.Sessions[1].Partial = nil },
		func(d *host) { d.Sessions[1].Partial[0]++ },
	} {
		s := state(0, change)
		require.NotContains(t, seen, s, "change %d", i)
		seen[s] = i
	}
}

// quiet is a host that keeps only the last frame.
type quiet struct {
	server.Server
	now  clock.Time
	last []byte
}

func (q *quiet) Resolve(_ int32, m *wire.Message) int32          { return int32(len(m.Key) - 1) }
func (q *quiet) AppendKey(dst []byte, key int32) []byte          { return append(dst, "kkk"[:key+1]...) }
func (q *quiet) Decide(server.Decision) bool                     { return false }
func (q *quiet) TokenGap() uint64                                { return 0 }
func (q *quiet) LeaseTime(_ uint64, lease clock.Time) clock.Time { return lease }
func (q *quiet) Reply(_ int32, _ *wire.Message, frame []byte)    { q.last = append(q.last[:0], frame...) }
func (q *quiet) Write(_ int32, frame []byte)                     { q.last = append(q.last[:0], frame...) }
func (q *quiet) Close(int32)                                     {}
func (q *quiet) Observe(e *server.Event) {
	if e.Kind == server.EventProposed {
		q.CommitNext(q.now, e.Node)
	}
}

func TestNoAllocations(t *testing.T) {
	var q, clone quiet
	q.Host = &q
	q.Reset(&server.Options{Addrs: []string{"n0:1"}, Secret: "secret", Conns: 2, Keys: 1,
		ProposalsMax: 4, QueueMax: 64, WaitersMax: 64, QueueDies: true})
	q.BecomeLeader(0, 0)
	handshake := frames("digest secret", "leader check")
	open := func(c int32) { q.Begin(c, 0); q.Open(c); q.Challenge(c, nonce); q.Receive(c, handshake) }
	open(0)
	first := frames("acquire k, lease 10", "acquire k, wait 100, lease 5", "acquire kk, lease 10")
	second := frames("acquire k, wait 100, lease 5", "acquire k, wait 100, lease 5")
	var state, release []byte
	round := func() {
		open(1)
		q.Receive(0, first)
		q.Receive(1, second[:len(second)-1])
		q.SendNotices(0, 0)
		q.now += 10 * clock.Second
		for q.Expired(q.now) > 0 {
			q.Expire(q.now, 0)
		}
		q.Closed(1)
		release = wire.Append(release[:0], &wire.Message{Op: wire.OpRelease, Key: []byte("k"), Token: q.Token})
		q.Receive(0, release)
		clone.CopyFrom(&q.Server)
		state = clone.AppendState(q.now, state[:0])
	}
	round()
	require.Zero(t, testing.AllocsPerRun(100, round))
	require.Equal(t, string(release), string(q.last), "released")
}

func TestInterfaceViolationsPanic(t *testing.T) {
	addrs := []string{"n0:1"}
	for _, o := range []server.Options{{}, {Addrs: addrs, Conns: -1}, {Addrs: addrs, Keys: -1},
		{Addrs: addrs, ProposalsMax: -1}, {Addrs: addrs, QueueMax: -1}, {Addrs: addrs, WaitersMax: -1}} {
		require.Panics(t, func() { new(server.Server).Reset(&o) }, "%+v", o)
	}
	d := start(&host{}, 0)
	require.Equal(t, clock.Never, d.Deadline())
	require.Panics(t, func() { d.Expire(d.now, 0) }, "nothing is due")
}
