package client_test

import (
	"context"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"

	"ticketing/client"
	"ticketing/client/clienttest"
	"ticketing/client/wire"
	"ticketing/sim/engine/server"
)

// never is later than every instant of a world.
const never = 1000 * time.Hour

// A world is a service behind a network with latency, for use in a synctest bubble. It records what becomes of every
// acquire. Its instants count from its creation.
type world struct {
	*clienttest.Server
	delay   time.Duration // one way
	created time.Time

	mu      sync.Mutex
	route   host // decides where a dial leads
	links   []*link
	tickets map[uint64]*ticket // by owner
	grants  map[uint64]*ticket // by token
}

// A ticket is an acquire, as the network and the service saw it.
type ticket struct {
	link                  *link
	key                   string
	token                 uint64
	lease                 time.Duration
	sent, answered, freed time.Duration
	queued, expired       bool
}

func newWorld(o clienttest.Options, delay time.Duration) *world {
	w := &world{delay: delay, created: time.Now(), tickets: map[uint64]*ticket{}, grants: map[uint64]*ticket{}}
	o.Observe = w.observe
	w.Server = clienttest.New(o)
	return w
}

func (w *world) now() time.Duration { return time.Since(w.created) }

func (w *world) sleepUntil(at time.Duration) { time.Sleep(at - w.now()) }

func (w *world) observe(e *server.Event, key string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch k := w.tickets[e.Owner]; e.Kind {
	case server.EventQueued:
		k.queued = true
	case server.EventDenied:
		k.answered = w.now()
	case server.EventGranted:
		k.answered, k.key, k.token, k.lease = w.now(), key, e.Token, time.Duration(e.Lease)*time.Millisecond
		w.grants[e.Token] = k
	case server.EventFreed:
		w.grants[e.Token].freed, w.grants[e.Token].expired = w.now(), !e.Released
	}
}

// connect returns a connected client with the default options. The client's links carry the given id.
func (w *world) connect(id int) *client.Client {
	c, err := client.New(client.Options{Addrs: w.Addrs, Dial: func(ctx context.Context, addr string) (net.Conn, error) {
		w.mu.Lock()
		route := w.route
		w.mu.Unlock()
		if route != nil {
			return route(ctx, w.Server)
		}

		conn, err := w.Network.DialLink(ctx, addr, w.delay)
		if err != nil {
			return nil, err
		}
		l := &link{Link: conn, world: w, client: id, opened: w.now(), closed: never, cut: never}
		l.parse = wire.ParseDigest
		w.mu.Lock()
		defer w.mu.Unlock()
		w.links = append(w.links, l)
		return l, nil
	}})
	if err != nil {
		panic(err)
	}
	c.Do(background, "connect", minute, nothing)
	return c
}

// divert sends new dials to route, or to the service again if route is nil.
func (w *world) divert(route host) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.route = route
}

// cut makes the open links drop all data from now on, and returns a function that resets them.
func (w *world) cut() (reset func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	links := slices.Clone(w.links)
	for _, l := range links {
		l.cut = min(l.cut, w.now())
		l.Hold(true, true)
	}
	return func() {
		for _, l := range links {
			l.Reset()
		}
	}
}

// refusesSecret is a node that rejects every secret.
func refusesSecret(context.Context, *clienttest.Server) (net.Conn, error) {
	near, far := net.Pipe()
	go afterDigest(sends(frame("error auth_failed")))(far)
	return near, nil
}

// unreachable is a node whose dials hang until repaired is closed, and then fail.
func unreachable(repaired <-chan struct{}) host {
	return func(ctx context.Context, _ *clienttest.Server) (net.Conn, error) {
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-repaired:
			return nil, syscall.EHOSTUNREACH
		}
	}
}

// A link is the client's end of a connection. It records the acquires that the client writes.
type link struct {
	*clienttest.Link
	world  *world
	client int
	parse  wire.Parser // for the next frame that the client writes

	opened, closed, cut time.Duration
	tickets             []*ticket
}

func (l *link) Write(data []byte) (int, error) {
	w := l.world
	w.mu.Lock()
	for rest := data; len(rest) > 0; {
		var m wire.Message
		n, _ := l.parse(rest, &m)
		l.parse = wire.ParseRequest
		if rest = rest[n:]; m.Op == wire.OpAcquire {
			k := &ticket{link: l, sent: w.now(), answered: never, freed: never}
			w.tickets[m.Owner], l.tickets = k, append(l.tickets, k)
		}
	}
	w.mu.Unlock()
	return l.Link.Write(data)
}

func (l *link) Close() error {
	l.world.mu.Lock()
	l.closed = min(l.closed, l.world.now())
	l.world.mu.Unlock()
	return l.Link.Close()
}
