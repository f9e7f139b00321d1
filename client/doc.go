// Package client acquires and releases exclusive, leased locks from a Ticketing service. To run a function while
// holding a lock:
//
//	c, err := client.New(client.Options{Addrs: []string{"a:5225", "b:5225"}, Secret: secret, TLS: config})
//	...
//	o := client.AcquireOptions{Wait: time.Second, Lease: 10 * time.Second}
//	ending, err := c.Do(ctx, "ledger", o, func(ctx context.Context, g *client.Grant) error {
//		return ledger.Write(ctx, g.Token(), change)
//	})
//	if ending == client.Lost || ending == client.Gone {
//		// The lease may have expired while the function ran, even if err is nil.
//	}
//
// [Client.Do] acquires the lock, calls the function and releases the lock. To perform these steps separately, use
// [Client.Acquire] and [Grant.Release]. All calls on a Client share one connection.
//
// # Outcomes
//
//	call     result            meaning                               what to do
//	Acquire  a Grant           the lock is yours                     release it, even if ctx is done
//	         no Grant, no err  the lock was held for the whole wait  retry later
//	         ErrBusy           the service is at capacity            retry later; see Retry
//	both     ErrNotSent        nothing was sent, nothing changed     retrying is safe; see Error.Reason
//	         ErrIndeterminate  possibly sent, but no reply arrived   see below; retrying a release is safe
//	Release  Released          the lock is free                      nothing
//	         Lost, Gone        the lease had expired, or may have    check any work that was not fenced
//
// Use errors.Is to test for these outcomes. An error matches only the outcome of the call that returned it, even if the
// context was cancelled with another call's error as the cause. The exception is Do, which returns its function's error
// unchanged.
//
// # Time
//
// Waits and leases are rounded up to whole seconds. The protocol has no try-lock: the minimum wait is one second. Every
// call returns within the following bounds, no matter how the service behaves. The names are fields of [Options].
//
//	Acquire, if sent promptly  wait + Grace
//	Acquire, worst case        max(wait, ConnectTimeout) + 1s + Grace + ReplyStall, or ctx's deadline if earlier
//	Release                    ConnectTimeout + Grace + ReplyStall (ReplyStallMax if other replies keep arriving)
//	Do                         Acquire + the function + Release
//	Close                      CloseGrace, including the wait for running Do calls
//
// For an acquire, Grace is extended by 0.1% of the wait. A transport that is slow to abort a write adds up to 50ms.
//
// # Leases
//
// A lease cannot be renewed, because the protocol has no such request. Locks are not reentrant either: acquiring a key
// that you hold waits for your own grant to end, like any other caller.
//
// Nothing interrupts your work when a lease expires, and Do returns no error for it. Only the [Ending] tells you. For a
// long job, either choose a lease that outlasts it, which is also how long a crash blocks everyone else, or divide the
// job into steps that each acquire the lock. Another caller may get the lock between two steps.
//
// # Safety
//
//   - Send the fencing token, [Grant.Token], with every write, and have the resource reject any token lower than the
//     highest it has seen. A paused process may believe it still holds a lock that has since passed to someone else.
//     Checking a clock does not help, because the pause can come right after the check. This is why the client does not
//     expose an expiry time.
//   - After ErrIndeterminate, do not assume that you hold the lock, or that it is free. The protocol has no way to ask
//     what happened to a request. You can acquire again but may have to wait for a lease to expire, so prefer short
//     leases.
//   - Bound the wait with AcquireOptions.Wait or a context deadline instead of cancelling. To cancel an acquire that
//     was already sent, the protocol requires the client to close the connection. Every other in-flight acquire then
//     fails with ErrIndeterminate, and a lock that was just granted to the cancelled call or to one of the others stays
//     held for its whole lease. Also, if every call is cancelled before its reply is overdue, the client never detects
//     a broken node.
//
// # Stopping at a signal
//
// Do not pass the context of [os/signal.NotifyContext] to Acquire or Do. When replicas stop together, the holder's
// release often hands the lock to a replica that is just cancelling. Nobody can then get the lock until that lease
// expires, and Close reports no error. Call [Client.Close] instead, which releases a grant that arrives within
// Options.CloseGrace:
//
//	func runUntilSignal(ctx context.Context, c *client.Client, work func(context.Context, uint64) error) error {
//		ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
//		defer stop()
//		context.AfterFunc(ctx, func() { c.Close(context.Background()) }) // ends a waiting acquire safely
//
//		o := client.AcquireOptions{Wait: time.Minute, Lease: time.Minute}
//		_, err := c.Do(context.WithoutCancel(ctx), "ledger", o, func(_ context.Context, g *client.Grant) error {
//			return work(ctx, g.Token()) // must return within Options.CloseGrace once ctx is done
//		})
//		return errors.Join(err, c.Close(context.Background())) // do not exit before Close has returned
//	}
//
// # Implementation
//
// Every protocol decision is made by the core, package demux: a pure state machine that is tested by deterministic
// simulation. This package adds the I/O loop that connects the core to a clock, the network and callers. PROTOCOL.md
// and POLICY.md define the rules that comments cite by ID.
package client
