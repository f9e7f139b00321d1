package network

import (
	"cmp"
	"fmt"
	"slices"

	"ticketing/sim/engine/clock"
)

// Options configures a [Net]. A zero field takes its default. No field may be negative; sizes are limited to 2^24 and
// durations to 24 hours.
type Options struct {
	Hosts int // number of hosts, at most 64; default 2
	Conns int // simultaneous connections, including closing ones, at most MaxConns; default 8
	// Buffer limits the bytes in flight in each direction. When the buffer is full, a write by the dialer blocks, and a
	// write by the acceptor resets the connection. The default is 65536.
	Buffer int
	// Chunks is the maximum number of separate writes in flight in each direction. Once the limit is reached, a new
	// write is merged with the previous one and arrives at the same time. The default is 8.
	Chunks int
	// Cuts limits the number of offsets at which a fault can split a read or stop a write. The allowed offsets are
	// spread evenly from the start of the data to its end. By default, every offset is allowed.
	Cuts int

	DelayMin  clock.Time // minimum one-way latency; default 0
	DelayMax  clock.Time // maximum one-way latency; default 2 ms
	WroteMax  clock.Time // maximum delay from Write or Close to its local event; default 1 ms
	StallMin  clock.Time // minimum duration of a stall; default 200 ms
	StallMax  clock.Time // maximum duration of a stall; default 10 s, to outlast client timeouts
	KeepAlive clock.Time // an acceptor detects a dead dialer within 1 to 2 times this interval; default 30 s
}

// Upper bounds on [Options].
const (
	maxHosts = 64
	MaxConns = 8000 // leaves room in a [clock.Queue] for the slots of the nodes and callers
	maxSize  = 1 << 24
	maxTime  = 24 * 3600 * clock.Second
)

// withDefaults fills in every zero field. It panics if a field is out of bounds.
func (o Options) withDefaults() Options {
	o.Hosts = cmp.Or(o.Hosts, 2)
	o.Conns = cmp.Or(o.Conns, 8)
	o.Buffer = cmp.Or(o.Buffer, 1<<16)
	o.Chunks = cmp.Or(o.Chunks, 8)
	o.DelayMax = cmp.Or(o.DelayMax, max(2*clock.Millisecond, o.DelayMin))
	o.WroteMax = cmp.Or(o.WroteMax, clock.Millisecond)
	o.KeepAlive = cmp.Or(o.KeepAlive, 30*clock.Second)
	o.StallMin = cmp.Or(o.StallMin, 200*clock.Millisecond)
	o.StallMax = cmp.Or(o.StallMax, max(10*clock.Second, o.StallMin))

	times := []clock.Time{o.DelayMin, o.DelayMax, o.WroteMax, o.StallMin, o.StallMax, o.KeepAlive}
	sizesOK := min(o.Hosts, o.Conns, o.Buffer, o.Chunks) >= 1 && o.Cuts >= 0 &&
		o.Hosts <= maxHosts && o.Conns <= MaxConns && max(o.Buffer, o.Chunks, o.Cuts) <= maxSize
	timesOK := slices.Min(times) >= 0 && slices.Max(times) <= maxTime &&
		o.DelayMin <= o.DelayMax && o.StallMin <= o.StallMax
	if !sizesOK || !timesOK {
		panic(fmt.Sprintf("network: options out of bounds: %+v", o))
	}
	return o
}
