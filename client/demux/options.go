package demux

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"ticketing/client/wire"
)

// Options configures a core. Addrs is required; any other zero field takes its default. Tables
// grow on demand up to their limits (rules own-capacity, lane, held-grant). Durations range from 1ns to 1h.
//
// For the fields that client.Options has too, that documents the default and how to choose another value.
type Options struct {
	// Addrs lists the servers in dialing order, and is also the allowlist for leader hints (rule one-hint). It holds 1
	// to MaxAddrs distinct addresses that satisfy wire.CheckAddr.
	Addrs []string
	// Secret answers the challenge of every connection (rule handshake). It may be empty. It never appears in an error,
	// log or dump (rule redact).
	Secret string
	// OwnerBase is added to a counter, modulo 2^64, to form the owner of each acquire (rule owners). Choose it at
	// random for each client, so that their ranges of owners do not overlap.
	OwnerBase uint64
	// Jitter seeds the backoff jitter. Zero disables jitter.
	Jitter uint64
	// First is the initial value of the counters that number owners, generations and requests, at most MaxFirst.
	// Simulations set it to test a client that has been running for a very long time.
	First uint64

	// MaxAcquires limits pending acquires, kept waiters included: 1 to 2^20.
	MaxAcquires int
	// MaxReleases limits pending release calls that do not count toward MaxHeld: 1 to 2^20.
	MaxReleases int
	// MaxLane limits pending orphan releases: 1 to 2^21. Every acquire in flight can cause one, so the default is
	// MaxAcquires, plus 4096 for the orphans of earlier acquires.
	MaxLane int
	// MaxHeld limits the grants tracked while they are held or being released: 1 to 2^20. It should cover several
	// lease periods of a busy client.
	MaxHeld int
	// MaxClosing limits the connections between dial and InputClosed: 1 to 64. The current connection counts too; all
	// others are closing. The default of 4 allows for slow closes.
	MaxClosing int
	// MaxWrite limits the bytes in one write: 256 to 2^24, default 65536. The minimum fits any frame.
	MaxWrite int

	// Grace is the time allowed for a reply on top of the wait (rule deadline).
	Grace time.Duration
	// ReplyStall is how long an overdue reply is still awaited on a connection that delivers no other (rule overdue).
	// The defaults are such that a release which twice gets no reply still has time for its third try.
	ReplyStall time.Duration
	// ReplyStallMax is how long an overdue reply is awaited while other requests get theirs (rule overdue). It must not
	// be less than ReplyStall.
	ReplyStallMax time.Duration
	// Heartbeat sets when a silent connection is tested: it gets a leader check once it has owed a reply and been
	// silent for Heartbeat plus Grace (rule heartbeat). So an acquire that waits no longer than Heartbeat normally
	// causes no check. The default is 10s.
	Heartbeat time.Duration
	// ConnectTimeout is how long a request waits for a connection, unless its own wait is longer, and how long a
	// release is retried (rules deadline, release-again).
	ConnectTimeout time.Duration
	// DialTimeout limits a single dial, including its handshake (rule deadline). Its default lets TCP retransmit a lost
	// SYN once.
	DialTimeout time.Duration
	// DialTimeoutMax is how far the limit of a dial can grow. The limit starts at DialTimeout, and doubles after each
	// dial that has timed out, until a request is answered. It must not be less than DialTimeout.
	DialTimeoutMax time.Duration
	// WriteStall limits a write (rule deadline).
	WriteStall time.Duration
	// CloseGrace limits how long shutdown tries to finish releases (rule shut-down). See also [Options.CloseStall].
	CloseGrace time.Duration
	// LaneTimeout is how long the release of an orphan is retried (rule lane-end). The default is 30s.
	LaneTimeout time.Duration
	// DialSpacing is the minimum time between dials (rule pacing). The default of 5ms allows 200 dials per second.
	DialSpacing time.Duration

	// Backoff sets the delay between the end of a connection and the next dial.
	Backoff Backoffs
}

// Backoff is an exponential backoff. The delay starts at Base, doubles with each failure up to Cap, and is reset when a
// node answers a request. It requires 1ns <= Base <= Cap <= 1h. The zero Backoff selects the default.
type Backoff struct{ Base, Cap time.Duration }

// Backoffs has one Backoff for each class of reasons (rules backoff, pacing).
type Backoffs struct {
	Moved     Backoff // M; default 10ms to 1s: the hint is usually right
	NoLeader  Backoff // E no_leader; default 100ms to 2s: an election is in progress
	NotActive Backoff // E not_active; default 250ms to 2s: the node is starting or draining
	Auth      Backoff // E auth_failed; default 1s to 60s, or to Lost.Cap until all nodes have sent it
	Broken    Backoff // fatal or unmatched frame; default 100ms to 2s: the peer violates the protocol
	Lost      Backoff // failed or timed-out dial or write, or a close by the peer; default 50ms to 2s
	Own       Backoff // a cancellation, a deadline or a missing reply; default 10ms to 1s
}

// Inclusive upper bounds on the fields of Options.
const (
	MaxAddrs = 64            // addresses; each needs a bit in a uint64, and trying them all must not take long
	maxTable = 1 << 20       // entries; slot numbers fit 32 bits with room to spare
	MaxFirst = 1<<64 - 1<<32 // leaves the counters 2^32 values before they overflow
)

// An OptionError reports an invalid field of Options.
type OptionError struct {
	Field   string // path of the field, such as "Addrs[2]"
	Problem string // what is wrong, worded to follow Field: "is -1, not in 1..64"
}

// Error names the field and its problem. It never contains the secret.
func (e *OptionError) Error() string { return "demux: option " + e.Field + " " + e.Problem }

func optionErrorf(field, format string, args ...any) error {
	return &OptionError{Field: field, Problem: fmt.Sprintf(format, args...)}
}

// WithDefaults returns o with every zero field set to its default. If a field is invalid, it returns an *OptionError.
func (o Options) WithDefaults() (Options, error) {
	const ms, s = time.Millisecond, time.Second
	err := cmp.Or(
		setSize("MaxAcquires", &o.MaxAcquires, 1024, 1, maxTable),
		setSize("MaxReleases", &o.MaxReleases, 1024, 1, maxTable),
		setSize("MaxHeld", &o.MaxHeld, 4096, 1, maxTable),
		setSize("MaxClosing", &o.MaxClosing, 4, 1, 64),
		setSize("MaxWrite", &o.MaxWrite, 65536, 256, 1<<24),
		setDuration("Grace", &o.Grace, 1500*ms),
		setDuration("ReplyStall", &o.ReplyStall, 2*s),
		setDuration("Heartbeat", &o.Heartbeat, 10*s),
		setDuration("ConnectTimeout", &o.ConnectTimeout, 10*s),
		setDuration("DialTimeout", &o.DialTimeout, 2*s),
		setDuration("WriteStall", &o.WriteStall, 5*s),
		setDuration("CloseGrace", &o.CloseGrace, s),
		setDuration("LaneTimeout", &o.LaneTimeout, 30*s),
		setDuration("DialSpacing", &o.DialSpacing, 5*ms),
		setBackoff("Moved", &o.Backoff.Moved, 10*ms, s),
		setBackoff("NoLeader", &o.Backoff.NoLeader, 100*ms, 2*s),
		setBackoff("NotActive", &o.Backoff.NotActive, 250*ms, 2*s),
		setBackoff("Auth", &o.Backoff.Auth, s, 60*s),
		setBackoff("Broken", &o.Backoff.Broken, 100*ms, 2*s),
		setBackoff("Lost", &o.Backoff.Lost, 50*ms, 2*s),
		setBackoff("Own", &o.Backoff.Own, 10*ms, s))

	// These depend on options that the calls above have set.
	err = cmp.Or(err,
		setSize("MaxLane", &o.MaxLane, o.MaxAcquires+4096, 1, 2*maxTable),
		setUpperLimit("ReplyStallMax", &o.ReplyStallMax, o.ReplyStall, 30*s),
		setUpperLimit("DialTimeoutMax", &o.DialTimeoutMax, o.DialTimeout, 30*s))
	if err == nil && o.First > MaxFirst {
		err = optionErrorf("First", "is %d, more than %d", o.First, uint64(MaxFirst))
	}
	return o, cmp.Or(err, o.checkAddrs())
}

// CloseStall returns how long shutdown stays with a silent node while it has a release to send or finish (rule
// shut-down). It is a third of CloseGrace, so that after two silent nodes there is still time for one that works.
func (o Options) CloseStall() time.Duration { return o.CloseGrace / 3 }

// setSize replaces a zero *size with fallback, and returns an error unless the result is in low..high.
func setSize(name string, size *int, fallback, low, high int) error {
	if *size = cmp.Or(*size, fallback); *size < low || *size > high {
		return optionErrorf(name, "is %d, not in %d..%d", *size, low, high)
	}
	return nil
}

// setDuration replaces a zero *d with fallback, and returns an error unless the result is in 1ns..1h.
func setDuration(name string, d *time.Duration, fallback time.Duration) error {
	if *d = cmp.Or(*d, fallback); *d < 0 || *d > time.Hour {
		return optionErrorf(name, "is %v, not in 1ns..1h", *d)
	}
	return nil
}

// setUpperLimit is like setDuration for an option that must not be less than another, as DialTimeoutMax must not be
// less than DialTimeout. least is the value of the other option, and also raises the fallback if necessary.
func setUpperLimit(name string, d *time.Duration, least, fallback time.Duration) error {
	if *d = cmp.Or(*d, max(least, fallback)); *d < least || *d > time.Hour {
		return optionErrorf(name, "is %v, not in %v..1h", *d, least)
	}
	return nil
}

// setBackoff replaces a zero *b with the backoff from base to high, and returns an error unless the result is valid.
func setBackoff(name string, b *Backoff, base, high time.Duration) error {
	if *b = cmp.Or(*b, Backoff{Base: base, Cap: high}); b.Base <= 0 || b.Cap < b.Base || b.Cap > time.Hour {
		return optionErrorf("Backoff."+name, "is %v to %v, not in 1ns..1h and growing", b.Base, b.Cap)
	}
	return nil
}

// checkAddrs returns an error unless Addrs holds 1 to MaxAddrs valid and distinct addresses.
func (o Options) checkAddrs() error {
	if len(o.Addrs) == 0 || len(o.Addrs) > MaxAddrs {
		return optionErrorf("Addrs", "has %d addresses, not 1..%d", len(o.Addrs), MaxAddrs)
	}
	for i, a := range o.Addrs {
		if wire.CheckAddr(a) != nil {
			return optionErrorf(fmt.Sprintf("Addrs[%d]", i), "is %q, not 1 to %d bytes of UTF-8 without LF",
				a, wire.MaxAddr)
		}
		if slices.Contains(o.Addrs[:i], a) {
			return optionErrorf(fmt.Sprintf("Addrs[%d]", i), "repeats %q", a)
		}
	}
	return nil
}
