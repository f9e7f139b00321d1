// Package client acquires and releases leased, exclusive locks of a Ticketing service. Callers share one connection.
//
//	c, err := client.New(client.Options{Addrs: []string{"a:5225", "b:5225"}, Secret: secret, TLS: config})
//	...
//	o := client.AcquireOptions{Wait: time.Second, Lease: 10 * time.Second}
//	_, err = c.Do(ctx, "ledger", o, func(ctx context.Context, g *client.Grant) error {
//		return ledger.Write(ctx, g.Token(), change)
//	})
//
// [Client.Do] acquires the lock, calls the function and releases the lock. [Client.Acquire] and [Grant.Release] are the
// separate steps.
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
// An error matches its own outcome and no other, whatever the cause of its context matches. The exception is the error
// of the function in Do, which is the caller's own and is returned unchanged.
//
// # Time
//
// Waits and leases are rounded up to whole seconds. The protocol has no try-lock: the minimum wait is one second. Every
// call returns in bounded time, whatever the service does. The names below are fields of [Options].
//
//	Acquire, if sent at once  wait + Grace
//	Acquire, in any case      max(wait, ConnectTimeout) + 1s + Grace + ReplyStall, or the deadline of ctx if earlier
//	Release                   ConnectTimeout + Grace + ReplyStall, or ReplyStallMax at a node that answers others
//	Do                        Acquire + the function + Release
//	Close                     CloseGrace, within which it also waits for the functions of Do
//
// An acquire adds 0.1% of its wait to Grace. A transport that is slow to abort a write adds up to 50ms.
//
// # Safety
//
//   - Send the fencing token, [Grant.Token], with every write, and have the resource reject any token lower than the
//     highest it has seen. A paused process can believe that it holds a lock which has since passed to someone else.
//     Checking a clock does not help, because the pause can come right after the check. For that reason the client
//     exposes no expiry time.
//   - After ErrIndeterminate, assume neither that you hold the lock nor that it is free. The protocol has no way to
//     query the fate of a request. You can acquire again, but may have to wait for a lease to expire, so prefer short
//     leases.
//   - Bound the wait with AcquireOptions.Wait or a context deadline instead of cancelling. Cancelling an acquire that
//     was already sent closes the connection, which fails every other acquire in flight with ErrIndeterminate.
//     And a client whose calls are all cancelled before their reply is overdue never finds out that its node is broken.
//
// # Implementation
//
// Every protocol decision is made by the core, package demux: a pure state machine that is tested by deterministic
// simulation. This package adds the I/O loop that connects the core to a clock, the network and callers. PROTOCOL.md
// and POLICY.md define the rules that comments cite by ID.
package client
