package demux

import (
	"cmp"
	"fmt"
	"time"

	"ticketing/client/wire"
)

// Options sets a core's addresses, identity and bounds. A zero field takes its default. A table grows as it fills, up
// to its bound (rules own-capacity, lane, held-grant). Each time span is 1ns to 1h.
type Options struct {
	// Addrs are the configured addresses, in the order in which they are dialled. They are the allowlist too (rule
	// one-hint). 1 to MaxAddrs, each valid by wire.CheckAddr, all different.
	Addrs []string
	// Credential goes into H, the first line of every connection. Valid by wire.CheckCredential. No error, log or dump
	// contains it (rule redact).
	Credential string
	// Prefix opens every owner that this core makes (rule owners). It is random and fresh for each process: 1 to
	// MaxPrefix bytes of '!'..'~'. No client's prefix may begin with that of another client: use one length.
	Prefix string
	// Jitter is the seed of the jitter of the back-off. Zero: no jitter.
	Jitter uint64
	// First is how many acquires and dials the core counts from: at most MaxFirst. Simulated worlds set it, to run a
	// client that is as old as it can get.
	First uint64

	MaxAcquires int // pending acquires; 1 to MaxTable, default 1024
	MaxReleases int // pending release calls without a place in MaxHeld; 1 to MaxTable, default 1024, as MaxAcquires
	MaxLane     int // orphan releases; 1 to 4096, default 64: with an honest service the lane is almost empty
	MaxHeld     int // grants remembered or being released; 1 to MaxTable, default 4096: some leases on a busy client
	MaxClosing  int // connections from dial to InputClosed; 1 to 64, default 4: some may take long to close
	MaxWrite    int // bytes in one write; 2048 to 2^24, default 65536: 2048 hold H and one frame of each kind

	Grace       time.Duration // base of the grace (rule deadline); default 500ms: a round trip and a commit
	DialTimeout time.Duration // of a dial (rule deadline); default 5s: the system resends a lost SYN twice
	WriteStall  time.Duration // of a write (rule deadline); default 5s: after that the peer is probably dead
	Probe       time.Duration // silence that ends the probation (rule probation); default 250ms: several round trips
	CloseGrace  time.Duration // from Close to the last close (rule shut-down); default 1s: the last write of the lane
	LaneSlack   time.Duration // a lane entry ends so long after its lease (rule lane-end); default 1s: clock drift
	DialSpacing time.Duration // least time between two dials (rule pacing); default 5ms: at most 200 dials a second

	Backoff Backoffs
}

// Backoff is the growth of one delay: Base, doubled with each connection that ended for this class since the last
// proof, at most Cap. Base is 1ns to Cap, Cap at most 1h. If both are zero, the default holds.
type Backoff struct{ Base, Cap time.Duration }

// Backoffs has one Backoff for each class of reasons (rules backoff, pacing).
type Backoffs struct {
	Moved     Backoff // M; default 10ms to 1s: the hint is usually right
	NoLeader  Backoff // E no_leader; default 100ms to 2s: an election
	NotActive Backoff // E not_active; default 250ms to 5s: a node that starts or drains
	Auth      Backoff // E auth_failed; default 1s to 60s: a person has to act
	Broken    Backoff // fatal, unmatched; default 100ms to 5s: a peer that does not follow the protocol
	Lost      Backoff // dial failed or timed out, torn, stalled, ended by the peer; default 50ms to 5s
	Own       Backoff // closed by a cancel or a deadline of ours; default 10ms to 1s
}

// Bounds of the options.
const (
	MaxAddrs  = 64      // a round through all of them must be short
	MaxPrefix = 160     // bytes; an owner is the prefix, '-' and at most 20 digits: at most 181 of wire.MaxName
	MaxTable  = 1 << 20 // entries; slots are numbered in 32 bits with room to spare
	MaxFirst  = 1<<64 - 1<<32
)

// An OptionError reports an invalid field of Options.
type OptionError struct {
	Field   string // path of the field, such as "Addrs[2]"
	Problem string // what is wrong, worded to follow Field: "is -1, not in 1..64"
}

// Error names the field and its problem. It never contains the credential.
func (e *OptionError) Error() string { return "demux: option " + e.Field + " " + e.Problem }

func optionErrorf(field, format string, args ...any) error {
	return &OptionError{Field: field, Problem: fmt.Sprintf(format, args...)}
}

// WithDefaults returns o with every zero field set to its default. If a field is invalid, it returns an *OptionError.
func (o Options) WithDefaults() (Options, error) {
	const ms, s = time.Millisecond, time.Second
	err := cmp.Or(
		setSize("MaxAcquires", &o.MaxAcquires, 1024, 1, MaxTable),
		setSize("MaxReleases", &o.MaxReleases, 1024, 1, MaxTable),
		setSize("MaxLane", &o.MaxLane, 64, 1, 4096),
		setSize("MaxHeld", &o.MaxHeld, 4096, 1, MaxTable),
		setSize("MaxClosing", &o.MaxClosing, 4, 1, 64),
		setSize("MaxWrite", &o.MaxWrite, 65536, 2048, 1<<24),
		setSpan("Grace", &o.Grace, 500*ms),
		setSpan("DialTimeout", &o.DialTimeout, 5*s),
		setSpan("WriteStall", &o.WriteStall, 5*s),
		setSpan("Probe", &o.Probe, 250*ms),
		setSpan("CloseGrace", &o.CloseGrace, s),
		setSpan("LaneSlack", &o.LaneSlack, s),
		setSpan("DialSpacing", &o.DialSpacing, 5*ms),
		setBackoff("Moved", &o.Backoff.Moved, 10*ms, s),
		setBackoff("NoLeader", &o.Backoff.NoLeader, 100*ms, 2*s),
		setBackoff("NotActive", &o.Backoff.NotActive, 250*ms, 5*s),
		setBackoff("Auth", &o.Backoff.Auth, s, 60*s),
		setBackoff("Broken", &o.Backoff.Broken, 100*ms, 5*s),
		setBackoff("Lost", &o.Backoff.Lost, 50*ms, 5*s),
		setBackoff("Own", &o.Backoff.Own, 10*ms, s))
	if err == nil && o.First > MaxFirst {
		err = optionErrorf("First", "is %d, more than %d", o.First, uint64(MaxFirst))
	}
	return o, cmp.Or(err, o.checkNames())
}

// setSize gives an option its default if it is zero, and checks its bounds. setSpan and setBackoff do the same.
func setSize(name string, size *int, usual, least, most int) error {
	if *size = cmp.Or(*size, usual); *size < least || *size > most {
		return optionErrorf(name, "is %d, not in %d..%d", *size, least, most)
	}
	return nil
}

func setSpan(name string, span *time.Duration, usual time.Duration) error {
	if *span = cmp.Or(*span, usual); *span < 0 || *span > time.Hour {
		return optionErrorf(name, "is %v, not in 1ns..1h", *span)
	}
	return nil
}

func setBackoff(name string, b *Backoff, base, most time.Duration) error {
	if *b = cmp.Or(*b, Backoff{base, most}); b.Base <= 0 || b.Cap < b.Base || b.Cap > time.Hour {
		return optionErrorf("Backoff."+name, "is %v to %v, not in 1ns..1h and growing", b.Base, b.Cap)
	}
	return nil
}

func (o Options) checkNames() error {
	if len(o.Addrs) == 0 || len(o.Addrs) > MaxAddrs {
		return optionErrorf("Addrs", "has %d addresses, not 1..%d", len(o.Addrs), MaxAddrs)
	}
	for i, a := range o.Addrs {
		if wire.CheckAddr(a) != nil {
			return optionErrorf(fmt.Sprintf("Addrs[%d]", i), "is %q, not 1 to 255 ASCII characters without spaces", a)
		}
		for _, b := range o.Addrs[:i] {
			if a == b {
				return optionErrorf(fmt.Sprintf("Addrs[%d]", i), "repeats %q", a)
			}
		}
	}
	if err := wire.CheckCredential(o.Credential); err != nil {
		// The error must not quote it (rule redact).
		return optionErrorf("Credential", "is not 1 to 800 ASCII characters without spaces")
	}
	if err := wire.CheckName(o.Prefix); err != nil || len(o.Prefix) > MaxPrefix {
		return optionErrorf("Prefix", "is not 1..%d bytes of '!'..'~'", MaxPrefix)
	}
	return nil
}
