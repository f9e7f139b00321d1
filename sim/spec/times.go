package spec

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"ticketing/model/wire03"
)

// A Range is an inclusive range of durations.
type Range struct{ Min, Max time.Duration }

// String formats r as "20ms..40ms", or as "40ms" if it contains only one duration.
func (r Range) String() string {
	if r.Min == r.Max {
		return formatDuration(r.Max)
	}
	return formatDuration(r.Min) + ".." + formatDuration(r.Max)
}

// formatDuration writes d as people type it: "200us" and "1h", where package time writes "200µs" and "1h0m0s".
func formatDuration(d time.Duration) string {
	return strings.NewReplacer("µ", "u", "h0m0s", "h", "m0s", "m").Replace(d.String())
}

// Times is the parsed form of a Spec's Latency, Lease and Hold. A field is nil if the seed chooses its value.
type Times struct{ Latency, Lease, Hold *Range }

// Times parses the Latency, Lease and Hold of s. It returns an error if one of them cannot be simulated.
func (s Spec) Times() (t Times, err error) {
	var leaseErr, holdErr error
	t.Latency, err = latencies.parse(s.Latency)
	t.Lease, leaseErr = leases.parse(s.Lease)
	t.Hold, holdErr = holds.parse(s.Hold)
	return t, cmp.Or(err, leaseErr, holdErr, t.checkLength(s.Ops))
}

// A domain describes the values that one of the [Times] can take.
type domain struct {
	name    string
	example string
	within  Range
	unit    time.Duration // every value is a multiple of this
}

var (
	// A latency is never 0, because time must pass even if a client redials in a tight loop.
	latencies = domain{"latency", "20ms..40ms", Range{time.Microsecond, time.Minute}, time.Microsecond}
	leases    = domain{"lease", "10s..30s", Range{time.Millisecond, wire03.MaxSeconds * time.Second}, time.Millisecond}
	holds     = domain{"hold", "0s..5s", Range{0, 24 * time.Hour}, time.Microsecond}
)

// parse parses a duration or a range of durations. It returns nil for empty text.
func (d *domain) parse(text string) (*Range, error) {
	if text == "" {
		return nil, nil
	}
	from, to, isRange := strings.Cut(text, "..")
	if !isRange {
		to = from
	}

	lo, loErr := time.ParseDuration(strings.TrimSpace(from))
	hi, hiErr := time.ParseDuration(strings.TrimSpace(to))
	switch {
	case loErr != nil || hiErr != nil:
		return nil, fmt.Errorf("the %s %.40q is not a duration, or a range such as %s", d.name, text, d.example)
	case lo > hi:
		return nil, fmt.Errorf("the %s %.40q must begin with the shorter duration", d.name, text)
	case lo < d.within.Min || hi > d.within.Max:
		return nil, fmt.Errorf("the %s %.40q is not within %v", d.name, text, d.within)
	case lo%d.unit != 0 || hi%d.unit != 0:
		return nil, fmt.Errorf("the %s %.40q is not a multiple of %s", d.name, text, formatDuration(d.unit))
	}
	return &Range{lo, hi}, nil
}

// checkLength returns an error if a run of the given number of operations could outlast the simulator's clocks, which
// end after 292 years. A caller holds a lock once in two operations. The runs that seeds draw are always short enough.
func (t Times) checkLength(ops int) error {
	const years = 100
	if t.Hold != nil && ops > 0 && t.Hold.Max/2 > years*365*24*time.Hour/time.Duration(ops) {
		return fmt.Errorf("%d operations with a hold of %v could last over %d simulated years", ops, t.Hold, years)
	}
	return nil
}

// textOf returns the canonical text of one of the [Times].
func textOf(r *Range) string {
	if r == nil {
		return ""
	}
	return r.String()
}
