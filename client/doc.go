// Package client acquires and releases exclusive, leased locks from a Ticketing service. To run a function while
// holding a lock:
//
//	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
//	defer stop()
//	c, err := client.New(client.Options{Addrs: []string{"a:5225", "b:5225"}, Secret: secret, TLS: config})
//	...
//	defer c.Close(ctx)
//
//	o := client.AcquireOptions{Wait: time.Second, Lease: 10 * time.Second}
//	_, err = c.Do(ctx, "ledger", o, func(ctx context.Context, g *client.Grant) error {
//		return ledger.Write(ctx, g.Token(), change)
//	})
//
// To take the steps of [Client.Do] separately, use [Client.Acquire] and [Grant.Release]. All calls on a Client share
// one connection.
//
// # Outcomes
//
//	call     result            meaning                               what to do
//	Acquire  a Grant           the lock is yours                     release it, even if ctx is done
//	         no Grant, no err  the lock was held for the whole wait  retry later
//	         ErrBusy           the service is at capacity            retry later; see Retry
//	both     ErrNotSent        nothing was sent, nothing changed     retrying is safe; see Error.Reason
//	         ErrIndeterminate  no reply arrived                      see Safety; a release goes on by itself
//	Release  Released          the lock is free                      nothing
//	         Lost, Gone        the lease had expired, or may have    check any work that was not fenced
//	Do       ErrHeld           the lock was held for the whole wait  retry later
//	         ErrLeaseExpired   fn overran, or may have run unlocked  check any work that was not fenced
//
// Use errors.Is to test for these outcomes. An error matches only the outcome of the call that returned it, even if the
// context was cancelled with another call's error as the cause. The exception is Do, whose error also matches its
// function's error.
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
//	Close                      CloseGrace; ConnectTimeout with a later deadline, or while its queue is moving
//
// For an acquire, Grace is extended by 0.1% of the wait. A transport that is slow to abort a write adds up to 50ms.
//
// # Leases
//
// A lease cannot be renewed, because the protocol has no such request. Locks are not reentrant either: acquiring a key
// that you hold waits for your own grant to end, like any other caller.
//
// For a long job, either choose a lease that outlasts it, which is also how long a crash blocks everyone else, or
// divide the job into steps that each acquire the lock. Another caller may get the lock between two steps. If the lease
// also covers the wait, Do needs no reply to its release to know that the lock was held.
//
// # Safety
//
//   - Send the fencing token, [Grant.Token], with every write, and have the resource reject any token lower than the
//     highest it has seen. A paused process may believe it still holds a lock that has since passed to someone else.
//     No clock or deadline can prevent that, because the pause can come right after the check, and a grant can be slow
//     to arrive.
//   - After an acquire returns ErrIndeterminate, do not assume that you hold the lock, or that it is free. The
//     protocol has no way to ask what happened to a request. You can acquire again but may have to wait for a lease to
//     expire, so prefer short leases.
//
// # Cancelling
//
// Pass on your own context. A cancelled acquire returns immediately but stays queued, and once granted, it delays the
// lock's next holder by a round trip. Only closing the shared connection withdraws it, so the client does that in two
// cases. In both, a grant that crosses the close stays held until its lease expires.
//
//   - Cancelled acquires have been the client's only requests for Grace plus CancelGrace. No call is affected.
//   - They pile up: a cancellation leaves 32 unanswered, or half of MaxAcquires if that is less. New acquires then wait
//     for up to CancelGrace. Unless one of the cancelled ones is answered by then, the client closes the connection.
//     Its other queued acquires fail with ErrIndeterminate, and a release in flight may end as Gone. Each client counts
//     only its own, so many replicas can still build a long queue.
//
// A deadline closes the connection only if the request's write has been blocked for CancelGrace. A cancelled release
// goes on in the background, and closes nothing.
//
// If a process freezes with its connection open, it can neither withdraw its queued acquires nor release their grants.
// Each of them, even a cancelled one, then blocks the key for one lease. Short waits and leases limit that cost.
//
// # Implementation
//
// Every protocol decision is made by the core, package demux: a pure state machine that is tested by deterministic
// simulation. This package adds the I/O loop that connects the core to a clock, the network and callers. PROTOCOL.md
// and POLICY.md define the rules that comments cite by ID.
package client
