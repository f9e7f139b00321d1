// Package world is a world of whole clients, as they ship: callers, the clients with their goroutines, a network in
// memory, and the nodes of the service. It runs natively in a bubble of testing/synctest, and as a guest of package
// sim/wasm. It reports what happens, always the same things, and judges only what it alone can see.
package world

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"ticketing/client"
	"ticketing/client/clienttest"
	"ticketing/client/demux"
	"ticketing/model"
	"ticketing/sim/server"
)

const secret = "a-secret-of-the-clients"

// world is one service with its clients and callers.
type world struct {
	random  *rand.Rand // of what is drawn before the callers begin
	began   time.Time
	stamps  atomic.Int64
	end     time.Duration // no caller begins anything later
	network *clienttest.Network
	service *clienttest.Server
	secure  bool
	slow    time.Duration // that a dial, a read, a write or a close takes longer, at most

	mu     sync.Mutex
	report Report
	logs   strings.Builder
	open   int // connections
}

// Run runs the world of a seed. If withTLS is set, one in 32 worlds has TLS: in a bubble of testing/synctest it would
// hang, since package crypto/tls waits for connections while it holds a mutex.
func Run(seed uint64, withTLS bool) *Report {
	r := rand.New(rand.NewPCG(seed, 0))
	w := &world{random: r, began: time.Now(), end: ms(r, 100, 4000), network: clienttest.NewNetwork(nil)}
	w.secure = r.IntN(32) == 0 && withTLS
	w.slow = []time.Duration{0, time.Millisecond, 5 * time.Millisecond, 100 * time.Millisecond}[r.IntN(4)]
	w.start(r.IntN(3) + 1)
	params := Params{Nodes: len(w.service.Addrs), TLS: w.secure, CallsFor: w.end, DelayMax: w.slow, Net: w.faults()}
	w.network.SetFaults(params.Net)

	var running sync.WaitGroup
	leaders := rand.New(rand.NewPCG(seed, 1))
	running.Go(func() { w.changeLeaders(leaders) })
	var clients []*member
	for i := range 1 + r.IntN(3) {
		m := w.newMember(i)
		clients = append(clients, m)
		params.Clients++
		for range 1 + r.IntN(4) {
			c := &caller{member: m, random: rand.New(rand.NewPCG(seed, r.Uint64()))}
			running.Go(c.run)
			params.Callers++
		}
		if r.IntN(4) == 0 {
			at, patience := ms(r, 0, int(w.end/time.Millisecond)), ms(r, 0, 100)
			running.Go(func() {
				time.Sleep(at)
				m.close(patience)
			})
		}
	}
	running.Wait()
	for _, m := range clients {
		m.close(time.Hour)
	}
	w.report.Params = params
	w.report.Length = time.Since(w.began)
	w.checkRest(clients)
	w.service.Close()
	w.report.History.Keys = keys
	for _, m := range clients {
		w.report.Clients = append(w.report.Clients, *m.log)
	}
	return &w.report
}

// start starts the service. TLS is slow, so few worlds have it.
func (w *world) start(nodes int) {
	o := clienttest.Options{Secret: secret, Observe: w.observe}
	for i := range nodes {
		o.Addrs = append(o.Addrs, fmt.Sprintf("node-%d:1", i))
		l := w.network.Listen(o.Addrs[i])
		if w.secure {
			l = secureListener(l)
		}
		o.Listeners = append(o.Listeners, l)
	}
	w.service = clienttest.New(o)
}

// faults draws what happens to connections. In half of the worlds nothing does.
func (w *world) faults() clienttest.Faults {
	r := w.random
	f := clienttest.Faults{Seed: r.Uint64()}
	if r.IntN(2) == 0 {
		return f
	}
	for _, odds := range []*int{&f.Split, &f.Reset, &f.ShortWrite, &f.HalfOpen, &f.WrongCount} {
		if r.IntN(3) == 0 {
			*odds = 1 << r.IntN(8)
		}
	}
	f.CloseDelay, f.NoDeadlines = msOrNone(r, 200), r.IntN(2) == 0
	return f
}

// changeLeaders lets leaders fall, the service be full, and connections break.
func (w *world) changeLeaders(r *rand.Rand) {
	nodes := len(w.service.Addrs)
	latest := 0
	elect := func(node int) {
		if node != latest {
			w.report.LeaderChanges++
		}
		latest = node
		w.service.SetLeader(node)
	}

	for pause := 1 << (5 + r.IntN(7)); time.Since(w.began) < w.end; {
		time.Sleep(ms(r, 1, pause))
		switch what := r.IntN(10); what {
		case 0:
			w.note("the service has no leader")
			w.service.SetLeader(-1)
		case 1, 2:
			full := what == 1
			w.note("the service is full: %t", full)
			w.service.SetFull(full)
		case 3:
			w.note("all connections are reset")
			w.network.Reset()
		case 4, 5:
			hold := what == 4
			w.note("replies are held back: %t", hold)
			w.network.HoldReplies(hold)
		case 6:
			w.note("the next write is sent, and reported as not sent")
			w.network.FailWrite(math.MaxInt, 0)
		default:
			leader := r.IntN(nodes)
			w.note("node %d leads", leader)
			elect(leader)
		}
	}
	w.service.SetFull(false)
	w.network.HoldReplies(false)
	elect(r.IntN(nodes))
}

// checkRest checks that nothing is left of clients that are closed.
func (w *world) checkRest(clients []*member) {
	if w.open > 0 {
		w.problem("client-rest", "%d connections are open after Close", w.open)
	}
	for _, m := range clients {
		s := m.client.Stats()
		if s.Acquires+s.Releases+s.Orphans+s.Connections > 0 {
			w.problem("client-rest", "after Close the client has %+v", s)
		}
		if _, _, err := m.client.Acquire(context.Background(), "a", client.AcquireOptions{Lease: 1e9}); err == nil {
			w.problem("client-rest", "an acquire after Close returns no error")
		}
	}
	time.Sleep(time.Minute) // the nodes notice the end of their connections
	stacks := make([]byte, 64<<10)
	stacks = stacks[:runtime.Stack(stacks, true)]
	if _, left, found := strings.Cut(string(stacks), "\nticketing/client."); found {
		place, _, _ := strings.Cut(left, "(0x")
		w.problem("client-rest", "a goroutine is left after Close, in %s", place)
	}
	if strings.Contains(w.logs.String(), secret) {
		w.problem("client-redaction", "a log or an error has the secret")
	}
}

// observe notes what the service commits.
func (w *world) observe(e *server.Event, key string) {
	switch {
	case e.Kind == server.EventGranted || e.Kind == server.EventFreed && e.Released:
		c := Commit{At: w.stamp(), Key: key, Owner: e.Owner, Token: e.Token, Lease: e.Lease, Released: e.Released}
		w.mu.Lock()
		defer w.mu.Unlock()
		w.report.Commits = append(w.report.Commits, c)
	case e.Kind == server.EventFreed:
		w.mu.Lock()
		defer w.mu.Unlock()
		w.report.LeaseExpiries++
	case e.Kind == server.EventMalformed:
		w.problem("client-driver", "a node got %.100q", e.Data)
	}
}

func (w *world) stamp() model.Stamp {
	return model.Stamp{Seq: w.stamps.Add(1), At: int64(time.Since(w.began))}
}

func (w *world) note(format string, args ...any) { w.problem("", format, args...) }

// problem notes something that violates a property.
func (w *world) problem(property, format string, args ...any) {
	e := Event{w.stamp(), property, fmt.Sprintf(format, args...)}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.report.Events = append(w.report.Events, e)
}

// ms draws a time in whole milliseconds: then many things happen at one instant, in an order that is drawn, too.
func ms(r *rand.Rand, from, to int) time.Duration {
	return time.Duration(from+r.IntN(to-from+1)) * time.Millisecond
}

// msOrNone draws 0 half of the times.
func msOrNone(r *rand.Rand, to int) time.Duration { return ms(r, 0, to*r.IntN(2)) }

// pause lets other goroutines go first, now and then. It draws from the runtime: a generator that goroutines share
// would hide data races.
func pause() {
	switch n := rand.IntN(64); {
	case n < 16:
		runtime.Gosched()
	case n < 20:
		time.Sleep(time.Duration(n-15) * time.Millisecond)
	}
}

type member struct {
	world   *world
	number  int32
	options client.Options
	client  *client.Client
	log     *Client // of the report; the goroutine of the client adds steps, and the transport writes
}

func (w *world) newMember(number int) *member {
	r := w.random
	m := &member{world: w, number: int32(number), log: &Client{}}
	m.options = client.Options{
		Addrs: w.service.Addrs, Secret: secret, Dial: m.dial, ConnectTimeout: ms(r, 10, 2000),
		Grace: ms(r, 10, 300), DialTimeout: ms(r, 10, 1000), WriteStall: ms(r, 10, 500), CloseGrace: ms(r, 10, 500),
	}
	if r.IntN(4) == 0 { // a log takes a tenth of the time of a world
		m.options.Logger = slog.New(slog.NewTextHandler(m, &slog.HandlerOptions{Level: slog.LevelDebug}))
	}
	if r.IntN(4) == 0 {
		m.options.MaxAcquires, m.options.MaxReleases, m.options.MaxHeld = 1+r.IntN(3), 1+r.IntN(3), 1+r.IntN(3)
	}
	if w.secure {
		m.options.TLS, _ = tlsConfigs()
	}
	clienttest.Hooks{Step: m.step, Pause: pause}.Set(&m.options)
	var err error
	if m.client, err = client.New(m.options); err != nil {
		panic(err)
	}
	return m
}

// Write implements io.Writer for the log.
func (m *member) Write(text []byte) (int, error) {
	m.world.mu.Lock()
	defer m.world.mu.Unlock()
	return m.world.logs.Write(text)
}

func (m *member) step(core *demux.Options, now demux.Time, in *demux.Input, _ []demux.Effect) {
	if m.log.Steps == nil {
		m.log.Core = *core
		m.log.Core.Secret = secret
	}
	s := Step{At: m.world.stamp(), Now: now, Input: *in}
	s.Input.Data = append([]byte(nil), in.Data...)
	m.log.Steps = append(m.log.Steps, s)
}

// close closes the client, and waits so long for its end.
func (m *member) close(patience time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	began := time.Now()
	err := m.client.Close(ctx)
	if took := time.Since(began); took > m.options.CloseGrace+transportMax {
		m.world.problem("client-rest", "Close took %v", took)
	}
	if err != nil && ctx.Err() == nil {
		m.world.problem("client-rest", "Close returns %v", err)
	}
}
