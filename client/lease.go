package client

import (
	"context"
	"sync"
	"time"
)

// A leaseContext is the context of Do's function. It acts like [context.WithDeadlineCause] with ErrLeaseExpired, but
// starts the timer only on first use. Starting it for every call makes BenchmarkPairs/do 22% slower with 64 callers.
// If the parent and the deadline have both ended it by then, the cause is the parent's.
type leaseContext struct {
	parent   context.Context
	deadline time.Time

	once   sync.Once // sets ctx and cancel
	ctx    context.Context
	cancel context.CancelFunc
}

func (c *leaseContext) Done() <-chan struct{} { return c.started().Done() }
func (c *leaseContext) Err() error            { return c.started().Err() }

func (c *leaseContext) Value(key any) any {
	ctx := c.started() // Package context finds the cause and registers children through Value.
	v := ctx.Value(key)
	if v == nil && ctx == cancelled {
		return c.parent.Value(key)
	}
	return v
}

func (c *leaseContext) Deadline() (time.Time, bool) {
	if d, ok := c.parent.Deadline(); ok && d.Before(c.deadline) {
		return d, true
	}
	return c.deadline, true
}

// String returns a constant. It keeps package fmt from reading the fields, which would be a data race.
func (c *leaseContext) String() string { return "client.leaseContext" }

func (c *leaseContext) started() context.Context {
	c.once.Do(func() { c.ctx, c.cancel = context.WithDeadlineCause(c.parent, c.deadline, ErrLeaseExpired) })
	return c.ctx
}

// cancelled stands in for every leaseContext that ends before its first use.
var cancelled = func() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}()

// end cancels c, unless its parent or its deadline has ended it already.
func (c *leaseContext) end() {
	if c.parent.Err() == nil && time.Until(c.deadline) > 0 {
		c.once.Do(func() { c.ctx, c.cancel = cancelled, func() {} })
	}
	c.started()
	c.cancel()
}
