package guest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/wasm/internal/abi"
)

// A process translates the simulator's inputs into calls to the client.
type process struct {
	env        *Env
	client     *Client
	started    chan struct{} // closed once client is set
	goroutines int           // goroutine count before the client started

	noCancel bool // see adapter.Setup.NoCancel

	calls   int // calls in progress
	cancels map[trace.OpID]context.CancelFunc
	grants  map[trace.OpID]*heldGrant // the latest grant of each acquire
	closes  int                       // number of calls to Close
	closed  bool                      // Close has returned
	leaks   leakDetector
}

// A heldGrant is a grant that was returned to the workload.
type heldGrant struct {
	Grant
	settled bool // a release of this grant received a reply
}

func newProcess(s *abi.Setup) *process {
	return &process{
		env: &Env{
			Addrs:     s.Addrs,
			Secret:    string(s.Secret),
			OwnerBase: s.OwnerBase,
			Tuning:    s.Tuning,
			conns:     map[trace.ConnID]*conn{},
			origin:    time.Now(),
			dialed:    map[string]bool{},
		},
		started:    make(chan struct{}),
		goroutines: runtime.NumGoroutine(),
		noCancel:   s.NoCancel,
		cancels:    map[trace.OpID]context.CancelFunc{},
		grants:     map[trace.OpID]*heldGrant{},
		leaks:      leakDetector{keys: map[string]bool{}},
	}
}

func (p *process) start(start func(*Env) (*Client, error), traits trace.Traits) {
	client, err := start(p.env)
	switch {
	case err != nil:
	case client == nil || client.Acquire == nil:
		err = errors.New("guest.Client.Acquire is nil")
	case traits.Shutdown && client.Close == nil:
		err = errors.New("guest.Client.Close is nil, but Traits.Shutdown is set")
	default:
		p.client = client
		close(p.started)
		return
	}
	send(abi.KindError, []byte(err.Error()))
}

func (p *process) handle(in adapter.Input) {
	switch in.Kind {
	case adapter.Acquire:
		p.acquire(in)
	case adapter.Release:
		p.release(in)
	case adapter.Cancel:
		if cancel := p.cancels[in.Op]; cancel != nil {
			cancel()
		}
	case adapter.Shutdown:
		p.shutdown(in.Op)
	case adapter.Tick: // the runtime fires the timers that are due
		p.leaks.idle = in.Idle
	default:
		p.env.conns[in.Conn].handle(&in)
	}
}

// call runs f on a new goroutine, once the client has started.
func (p *process) call(f func()) {
	p.calls++
	p.leaks.calls++
	p.leaks.callsMax = max(p.leaks.callsMax, p.calls)
	go func() {
		<-p.started
		f()
		p.calls--
	}()
}

// context returns the context for a call and a cleanup function to run after the call returns.
func (p *process) context(in *adapter.Input) (context.Context, context.CancelFunc) {
	// Clients may take another path for a context that can never be done, so use one wherever possible.
	ctx := context.Background()
	if !p.noCancel || in.Cancelled {
		ctx, p.cancels[in.Op] = context.WithCancel(ctx)
	}
	if in.Cancelled && in.Deadline == 0 {
		p.cancels[in.Op]()
	}
	if in.Deadline == 0 {
		return ctx, func() {} // the workload may still cancel it
	}
	return context.WithDeadline(ctx, p.env.origin.Add(in.Deadline))
}

func (p *process) acquire(in adapter.Input) {
	ctx, done := p.context(&in)
	wait := time.Duration(in.Wait) * time.Millisecond
	lease := time.Duration(in.Lease) * time.Millisecond
	p.leaks.keys[in.Key] = true
	p.call(func() {
		defer done()
		e := adapter.Effect{Kind: adapter.Return, Op: in.Op}
		grant, outcome := p.client.Acquire(context.WithValue(ctx, resultKey{}, &e), in.Key, wait, lease)
		e.Outcome = outcome
		if outcome == trace.Granted {
			p.grants[in.Op] = &heldGrant{Grant: grant}
			p.leaks.unsettled++
			e.Token = grant.Token
			// Round up, because a client may report the lease that it got from Env.Shorten.
			e.Lease = uint32((grant.Lease + time.Second - 1).Truncate(time.Second).Milliseconds())
			e.Valid = max(0, time.Until(grant.ValidUntil))
		}
		emit(&e)
	})
}

func (p *process) release(in adapter.Input) {
	ctx, done := p.context(&in)
	grant := p.grants[in.Grant]
	p.call(func() {
		defer done()
		e := adapter.Effect{Kind: adapter.Return, Op: in.Op}
		e.Outcome = grant.Release(context.WithValue(ctx, resultKey{}, &e))
		if !grant.settled && (e.Outcome == trace.Released || e.Outcome == trace.NotFound) {
			grant.settled = true
			p.leaks.unsettled--
		}
		emit(&e)
	})
}

func (p *process) shutdown(op trace.OpID) {
	p.closes++
	number := p.closes
	p.call(func() {
		p.client.Close()
		p.closed = true
		if p.client.CheckLeaks && p.env.hasOpenConn() {
			note := fmt.Sprintf("Close call %d returned while a connection was still open", number)
			abort(adapter.PropertyCloseLeak, "connection", append([]string{note}, p.env.describeUnclosed()...)...)
		}
		if number == 1 {
			emit(&adapter.Effect{Kind: adapter.Return, Op: op, Outcome: trace.Closed})
		}
	})
}

// check looks for deadlocks and leaks. It runs when all other goroutines are blocked.
func (p *process) check(timerSet bool) {
	if p.client != nil && p.client.CheckLeaks && p.closes == 0 {
		p.checkSockets()
		if p.leaks.idle {
			p.checkGoroutines()
		}
	}
	p.leaks.idle = false

	switch {
	case p.calls > 0 && !timerSet && p.env.blocked == 0:
		abort(adapter.PropertyHang, adapter.SiteDeadlock,
			"deadlock: a call is pending, but no goroutine is waiting for a timer or the network")
	case !p.closed || !p.client.CheckLeaks || p.calls > 0 || p.env.paused > 0:
	case runtime.NumGoroutine() > p.goroutines:
		abort(adapter.PropertyCloseLeak, "goroutine", "a goroutine is still running after Close")
	case timerSet && !hasCollectedGarbage(): // after a GC, the timer may belong to the runtime's scavenger
		abort(adapter.PropertyCloseLeak, "timer", "a timer is still pending after Close")
	}
}

// hasCollectedGarbage reports whether the garbage collector has run. It runs only if the guest allocates heavily.
func hasCollectedGarbage() bool {
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return stats.NumGC > 0
}

// abort ends the run with a client failure.
func abort(property, site string, notes ...string) {
	sendJSON(abi.KindFailure, &trace.Failure{Property: property, Site: site, Notes: notes})
}

// stacksMax limits the size of a stack dump, in bytes.
const stacksMax = 8 << 20

// sendStacks sends the host a stack dump of all other goroutines.
func sendStacks() {
	// Start small, because the host has to restore all the memory that a run has touched.
	buf := make([]byte, 64<<10)
	n := runtime.Stack(buf, true)
	for n == len(buf) && n < stacksMax {
		buf = make([]byte, 2*n)
		n = runtime.Stack(buf, true)
	}
	_, others, _ := bytes.Cut(buf[:n], []byte("\n\n"))
	send(abi.KindStacks, others)
}

// receiveInput ends the current step and returns the next input, serving any stack dump requests that arrive first.
func receiveInput() adapter.Input {
	for {
		if message := receive(); len(message) > 0 {
			return abi.ParseInput(message)
		}
		sendStacks()
	}
}

var effectBuf []byte

func emit(e *adapter.Effect) {
	effectBuf = abi.AppendEffect(effectBuf[:0], e)
	send(abi.KindEffect, effectBuf)
}
