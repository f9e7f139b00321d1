package client_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"ticketing/client"
	"ticketing/client/clienttest"
)

var (
	programSeeds = flag.Uint64("program-seeds", 300, "number of seeds of TestPrograms")
	programFirst = flag.Uint64("program-first", 0, "first seed of TestPrograms")
)

// TestPrograms runs random ordinary programs with the default options, and judges only what their users see; see
// verdict_test.go. It knows no rule, because a client can follow its rules and still do harm.
//
// A seed fixes the program but not the client's jitter or the order of goroutines, so a failure may need -count to
// recur.
func TestPrograms(t *testing.T) {
	seeds := *programSeeds
	if testing.Short() {
		seeds /= 10
	}
	for seed := *programFirst; seed < *programFirst+seeds; seed++ {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				p := newProgram(seed)
				p.run()
				p.judge(t)
			})
		})
	}
}

// A program is a few processes that share a service, which has at most one outage. All of it is drawn before it runs.
type program struct {
	*world
	seed      uint64
	random    *rand.Rand
	processes []*process
	outage    outage
	keys      int           // number of unshared keys so far
	busyFrom  time.Duration // the service is at capacity for busyFor from then on
}

const busyFor = 200 * time.Millisecond

type outage struct {
	name     string
	from, to time.Duration
	recovery time.Duration          // how long clients may take to find the service afterward
	begin    func() (repair func()) // nil if there is no outage
}

// A process uses one client, and closes it.
type process struct {
	id   int
	uses []*use

	closing  time.Duration // when it calls Close
	signals  bool          // it first cancels its calls' contexts, and passes such a context to Close
	patience time.Duration // if not zero, Close gets this timeout instead

	closed   time.Duration
	closeErr error
}

// A use is one attempt to work under a lock.
type use struct {
	key         string
	isFree      bool // nobody else uses the key
	options     client.AcquireOptions
	viaDo       bool // otherwise Acquire and a deferred Release
	viaRetry    bool
	began       time.Duration
	hangUp      time.Duration // when its context is cancelled
	timeout     time.Duration // its context's timeout, or never
	work        time.Duration // how long it works unless it is told to stop
	windingDown time.Duration // how long it then takes to stop

	answered time.Duration // when the acquire returned
	token    uint64
	stopped  time.Duration // when it was told that its lease was ending, or never
	finished time.Duration
	err      error // from Do or Acquire
}

func pick[T any](p *program, values ...T) T { return values[p.random.IntN(len(values))] }

func (p *program) upTo(d time.Duration) time.Duration {
	return time.Duration(p.random.Int64N(int64(d)))
}

func (p *program) oneIn(n int) bool { return p.random.IntN(n) == 0 }

func newProgram(seed uint64) *program {
	const ms, s = time.Millisecond, time.Second
	p := &program{seed: seed, random: rand.New(rand.NewPCG(seed, 0))}
	service := clienttest.Options{Nodes: pick(p, 1, 3), PreserveLeases: p.oneIn(2)}
	p.world = newWorld(service, pick(p, ms/5, ms, 3*ms, 20*ms))
	p.busyFrom = pick(p, never, s+p.upTo(4*s))
	p.drawOutage()

	// Activities and shutdowns gather around the start and around the outage's end, so that they meet each other.
	moment := func(spread time.Duration) time.Duration {
		if p.outage.begin != nil && p.oneIn(3) {
			return max(s, p.outage.to-s) + p.upTo(spread)
		}
		return s + p.upTo(spread)
	}
	for id := range pick(p, 1, 2, 3) {
		c := &process{id: id, closing: pick(p, moment(8*s), 6*time.Minute), signals: p.oneIn(2)}
		c.patience = pick(p, 0, 0, 3*s, 30*s, time.Hour)
		p.processes = append(p.processes, c)
		for range pick(p, 1, 2, 4) {
			pick(p, p.serve, p.serve, p.runBatches, p.runJobs, p.runJobs, p.lead, p.pileUp)(c, moment(3*s))
		}
	}
	if len(p.processes) > 1 && p.oneIn(3) {
		p.deploy(p.processes[0], p.processes[1])
	}
	return p
}

func (p *program) drawOutage() {
	o := &p.outage
	*o = outage{from: never, to: never}
	if p.oneIn(2) {
		return
	}
	o.from = time.Second + p.upTo(5*time.Second)
	o.to = o.from + p.upTo(pick(p, time.Second, 15*time.Second, 2*time.Minute))
	o.recovery = 15 * time.Second

	next := p.random.IntN(len(p.Addrs))
	stallAll := func(stall clienttest.Stall) {
		for node := range p.Addrs {
			p.SetStall(node, stall)
		}
	}
	divert := func(route host) func() {
		p.divert(route)
		p.cut()()
		return func() { p.divert(nil) }
	}
	o.name = pick(p, "no leader", "new leader", "refused secret", "refused dials", "partition", "silence")
	switch o.name {
	case "no leader":
		o.begin = func() func() {
			p.SetLeader(-1)
			return func() { p.SetLeader(next) }
		}
	case "new leader":
		o.to = o.from
		stall := pick(p, clienttest.NoStall, clienttest.BeforeChallenge)
		o.begin = func() func() {
			if p.SetLeader(-1); next != 0 {
				p.SetStall(0, stall)
			}
			return func() { p.SetLeader(next) }
		}
	case "refused secret":
		o.recovery += min(o.to-o.from, time.Minute) // A client is right to try a wrong secret ever more rarely.
		o.begin = func() func() { return divert(refusesSecret) }
	case "refused dials":
		o.begin = func() func() { return divert(refuses) }
	case "partition":
		o.begin = func() func() {
			repaired := make(chan struct{})
			p.divert(unreachable(repaired))
			reset := p.cut()
			return func() {
				p.divert(nil)
				close(repaired)
				reset()
			}
		}
	case "silence":
		stall := pick(p, clienttest.BeforeChallenge, clienttest.AfterChallenge, clienttest.AfterHandshake)
		o.begin = func() func() {
			stallAll(stall)
			return func() { stallAll(clienttest.NoStall) }
		}
	}
}

// add gives c a brief use of key at the given time, and returns it for adjustment. An empty key stands for a free one.
func (p *program) add(c *process, at time.Duration, key string) *use {
	const s = time.Second
	u := &use{key: key, isFree: key == "", began: at, hangUp: never, timeout: never, stopped: never}
	u.options = client.AcquireOptions{Wait: pick(p, 0, 2*s, 3*s, 5*s, 30*s), Lease: pick(p, 30*s, 10*time.Minute)}
	u.viaDo, u.viaRetry, u.work = p.oneIn(2), p.oneIn(4), 2*time.Millisecond
	if u.isFree {
		p.keys++
		u.key = fmt.Sprint("free-", p.keys)
	}
	c.uses = append(c.uses, u)
	return u
}

// serve handles requests with their own contexts, of which some hang up and some have timeouts.
func (p *program) serve(c *process, at time.Duration) {
	const ms, s = time.Millisecond, time.Second
	gap, hangUps := pick(p, 30*ms, 100*ms, s), pick(p, 2, 5, 20)
	for end := at + 4*s; at < end; at += p.upTo(2 * gap) {
		switch u := p.add(c, at, pick(p, "hot", "", "")); {
		case p.oneIn(hangUps):
			u.hangUp = at + p.upTo(pick(p, 2*p.delay, 500*ms))
		case p.oneIn(4):
			u.timeout = pick(p, p.delay, 500*ms, 2*s, 3*s, 5*s)
		}
	}
}

// runBatches keeps others waiting for the hot key.
func (p *program) runBatches(c *process, at time.Duration) {
	for range 3 {
		u := p.add(c, at, "hot")
		u.work = p.upTo(3 * time.Second)
		at += u.work + p.upTo(time.Second)
	}
}

// runJobs holds locks for long enough to meet the outage or the shutdown. The jobs are slow to stop.
func (p *program) runJobs(c *process, at time.Duration) {
	for range pick(p, 1, 4) {
		u := p.add(c, at, "")
		u.work = p.upTo(pick(p, 5*time.Second, 20*time.Second))
		u.windingDown = p.upTo(pick(p, 500*time.Millisecond, 5*time.Second))
	}
}

// lead takes turns with a short lease. A term either needs most of the lease, or lasts until it is told to stop.
func (p *program) lead(c *process, at time.Duration) {
	for range 3 {
		u := p.add(c, at, "leader")
		u.viaDo, u.options = true, client.AcquireOptions{Wait: time.Minute, Lease: pick(p, time.Second, 5*time.Second)}
		u.work = pick(p, u.options.Lease*85/100, time.Minute)
	}
}

// pileUp sends a crowd to the hot key while the key is held. The crowd hangs up together or one by one.
func (p *program) pileUp(c *process, at time.Duration) {
	p.add(pick(p, p.processes...), at, "hot").work = p.upTo(3 * time.Second)
	gap := pick(p, time.Microsecond, 10*time.Millisecond)
	for range pick(p, 20, 40, 100) {
		at += p.upTo(2 * gap)
		p.add(c, at, "hot").hangUp = at + 100*time.Millisecond
	}
}

// deploy makes two processes take turns with a key, and shuts the first down while many of its workers are queued.
func (p *program) deploy(leaving, staying *process) {
	const ms, s = time.Millisecond, time.Second
	at, job := s+p.upTo(3*s), pick(p, 20*ms, 50*ms, 100*ms)
	leaving.closing = at + 200*ms + p.upTo(500*ms)
	for i := range pick(p, 60, 128) {
		u := p.add(pick(p, leaving, staying), at+time.Duration(i)*ms, "shared")
		u.options.Wait, u.work = time.Minute, job/2+p.upTo(job)
	}
}

func (p *program) run() {
	defer p.Close()
	var all sync.WaitGroup
	at := func(instant time.Duration, f func()) {
		if instant < never {
			all.Go(func() { p.sleepUntil(instant); f() })
		}
	}

	at(p.busyFrom, func() {
		p.SetFull(true)
		time.Sleep(busyFor)
		p.SetFull(false)
	})
	at(p.outage.from, func() {
		repair := p.outage.begin()
		p.sleepUntil(p.outage.to)
		repair()
	})
	for _, c := range p.processes {
		locks := p.connect(c.id)
		ctx, signal := context.WithCancel(background)
		defer signal()
		for _, u := range c.uses {
			at(u.began, func() { p.runUse(ctx, locks, u) })
		}
		at(c.closing, func() {
			ctx := ctx
			if c.signals {
				signal()
			}
			if c.patience != 0 {
				var cancel func()
				ctx, cancel = context.WithTimeout(background, c.patience)
				defer cancel()
			}
			c.closeErr = locks.Close(ctx)
			c.closed = p.now()
		})
	}
	all.Wait()
	time.Sleep(time.Hour) // Every lock that was left behind expires.
}

func (p *program) runUse(ctx context.Context, c *client.Client, u *use) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer time.AfterFunc(u.hangUp-p.now(), cancel).Stop()
	if u.timeout != never {
		ctx, cancel = context.WithTimeout(ctx, u.timeout)
		defer cancel()
	}

	work := func(ctx context.Context, g *client.Grant) error {
		u.answered, u.token = p.now(), g.Token()
		select {
		case <-time.After(u.work):
		case <-ctx.Done():
			if context.Cause(ctx) == client.ErrLeaseExpired {
				u.stopped = p.now()
			}
			time.Sleep(u.windingDown)
		}
		u.finished = p.now()
		return nil
	}

	var g *client.Grant
	switch {
	case u.viaDo && u.viaRetry:
		_, u.err = client.Retry{}.Do(ctx, c, u.key, u.options, work)
	case u.viaDo:
		_, u.err = c.Do(ctx, u.key, u.options, work)
	case u.viaRetry:
		g, _, u.err = client.Retry{}.Acquire(ctx, c, u.key, u.options)
	default:
		g, _, u.err = c.Acquire(ctx, u.key, u.options)
	}
	if g != nil {
		defer g.Release(ctx)
		work(ctx, g)
	}
	if u.token == 0 {
		u.answered = p.now()
	}
}

// foundHeld reports whether u's acquire ended because the lock stayed held.
func (u *use) foundHeld() bool {
	return u.token == 0 && (u.err == nil || errors.Is(u.err, client.ErrHeld))
}
