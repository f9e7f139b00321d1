package apptest

import (
	"context"
	"net"
	"time"

	"ticketing/client"
	"ticketing/client/clienttest"
	"ticketing/client/demux"
)

// ownerBits is how many low bits of an owner count a client's acquires. The others hold its process's ID.
const ownerBits = 32

// newClient returns a client that connects to the world's service, and takes all its randomness from the seed.
func (p *Process) newClient(o client.Options) (*client.Client, error) {
	o.Addrs, o.Dial, o.Secret, o.TLS = p.world.server.Addrs, p.dial, "", nil
	o.Trace = p.trace(o.Trace)
	clienttest.Hooks{
		Tune:   func(core *demux.Options) { core.OwnerBase, core.Jitter = p.id<<ownerBits, p.salt|1 },
		Jitter: p.draw,
	}.Set(&o)
	return client.New(o)
}

// dial connects p's client to a node. During a partition, it waits for the end.
func (p *Process) dial(ctx context.Context, addr string) (net.Conn, error) {
	w, latency := p.world, p.draw(addr, linkLatency)
	time.Sleep(2 * latency)
	defer context.AfterFunc(ctx, w.wake)()
	w.withLock(func() {
		w.await(forever, func() bool { return ctx.Err() != nil || !p.isPartitioned && !p.hasCrashed() })
	})
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}

	link, err := w.server.Network.DialLink(ctx, addr, latency)
	if err != nil {
		return nil, err
	}
	w.withLock(func() {
		p.link = link
		if p.hasCrashed() {
			link.Reset()
		}
	})
	return link, nil
}

// trace returns a hook that makes the client's calls steps of the run, and that also calls the program's own hook.
func (p *Process) trace(own client.Trace) client.Trace {
	return func(ctx context.Context, op, key string) func(string, error) {
		var ownDone func(string, error)
		if own != nil {
			ownDone = own(ctx, op, key)
		}
		stagger := p.beginRequest(op, key)
		return func(outcome string, err error) {
			p.endRequest(op, key, outcome, stagger)
			if ownDone != nil {
				ownDone(outcome, err)
			}
		}
	}
}

// beginRequest takes a caller to the start of an acquire or a release, and draws the stagger for endRequest.
func (p *Process) beginRequest(op, key string) (stagger time.Duration) {
	w := p.world
	w.mu.Lock()
	defer w.mu.Unlock()
	if op == "acquire" {
		p.reach(point{beforeAcquire, key}, localLatency)
		w.noteDemand(key)
	} else {
		p.reach(point{beforeRelease, key}, localLatency)
		p.lastReleased = key
		if p.held[key]--; p.held[key] <= 0 { // A release can be repeated.
			delete(p.held, key)
		}
	}
	p.requests++
	return p.draw(key, localLatency)
}

// endRequest takes a request's outcome to its caller.
func (p *Process) endRequest(op, key, outcome string, stagger time.Duration) {
	w := p.world
	w.mu.Lock()
	defer w.mu.Unlock()
	if outcome == "granted" {
		p.held[key]++
	}

	// One event, such as the end of a connection, can end several requests. Their callers would then race.
	if p.requests > 1 {
		p.wait(stagger)
	}
	p.requests--

	switch {
	case p.hasCrashed(), outcome == "released":
	case outcome == "granted":
		w.step(p, point{afterAcquire, key})
	case outcome == "held":
		w.note(event{key: key}, p.name+" gives up waiting for "+quote(key))
	default:
		w.note(event{key: key}, p.name+"'s "+op+" of "+quote(key)+" ends: "+outcome)
	}
}
