package network

import (
	"cmp"
	"fmt"
	"slices"

	"ticketing/sim/choice"
	"ticketing/sim/clock"
)

// Options say what a Net is made of. A zero field takes its default.
type Options struct {
	Hosts int // default 2
	Conns int // connections at a time, ending ones included; default 8
	// Buffer bounds the bytes on their way in one direction. A dialer that writes more waits for room; the connection
	// of an acceptor is reset. Default 65536.
	Buffer int
	// Chunks bounds how many separate pieces the bytes on their way in one direction form. Beyond it they are joined to
	// the last one. Default 8.
	Chunks int
	// Cuts bounds the number of places at which bytes can be split or a write can end early. They are spread evenly and
	// include the first and the last. Zero: every byte.
	Cuts int

	DelayMin  clock.Time // how long dials, bytes and ends are on their way at least; default 0
	DelayMax  clock.Time // and at most; default 2 ms
	WroteMax  clock.Time // from a write or a close to its event, at most; default 1 ms
	StallMin  clock.Time // DelayMin of what stalls; default 200 ms
	StallMax  clock.Time // and DelayMax; default 10 s: longer than any client waits
	KeepAlive clock.Time // an acceptor without a dialer sees the end after 1 to 2 times this; default 30 s

	Faults  Faults
	Budgets Budgets
}

const (
	MaxHosts = 64
	MaxConns = clock.MaxSlots / slotsPerConn
	maxSize  = 1 << 24
	maxTime  = 24 * 3600 * clock.Second
)

// withDefaults fills in every zero field. It panics if a field is out of bounds.
func (o Options) withDefaults() Options {
	o.Hosts, o.Conns = cmp.Or(o.Hosts, 2), cmp.Or(o.Conns, 8)
	o.Buffer, o.Chunks = cmp.Or(o.Buffer, 1<<16), cmp.Or(o.Chunks, 8)
	o.DelayMax = cmp.Or(o.DelayMax, max(2*clock.Millisecond, o.DelayMin))
	o.WroteMax, o.KeepAlive = cmp.Or(o.WroteMax, clock.Millisecond), cmp.Or(o.KeepAlive, 30*clock.Second)
	o.StallMin = cmp.Or(o.StallMin, 200*clock.Millisecond)
	o.StallMax = cmp.Or(o.StallMax, max(10*clock.Second, o.StallMin))
	times := []clock.Time{o.DelayMin, o.DelayMax, o.WroteMax, o.StallMin, o.StallMax, o.KeepAlive}
	if o.Hosts > MaxHosts || o.Conns > MaxConns || max(o.Buffer, o.Chunks, o.Cuts) > maxSize ||
		min(o.Hosts, o.Conns, o.Buffer, o.Chunks, o.Cuts+1) < 1 || slices.Min(times) < 0 ||
		slices.Max(times) > maxTime || o.DelayMax < o.DelayMin || o.StallMax < o.StallMin ||
		slices.Max(o.Faults[:]) > choice.ProbOne {
		panic(fmt.Sprintf("network: options out of bounds: %+v", o))
	}
	return o
}
