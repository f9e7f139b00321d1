package invariant

import "ticketing/model/trace"

// A Checker checks all invariants event by event.
type Checker struct {
	monitors []Monitor
	failures []*trace.Failure
}

// New returns a Checker. Call Reset before the first event.
func New() *Checker { return &Checker{monitors: All()} }

// Reset prepares the checker for a new trace.
func (c *Checker) Reset(config Config) {
	c.failures = nil
	for _, m := range c.monitors {
		m.Reset(config)
	}
}

// Wants reports whether the checker observes events of this kind. The result never changes.
func (c *Checker) Wants(kind trace.Kind) bool {
	for _, m := range c.monitors {
		if m.Wants(kind) {
			return true
		}
	}
	return false
}

// Observe checks the next event. The event is valid only during the call.
func (c *Checker) Observe(e *trace.Event) {
	for _, m := range c.monitors {
		if m.Wants(e.Kind) && m.Failure() == nil {
			if m.Observe(e); m.Failure() != nil {
				c.failures = append(c.failures[:len(c.failures):len(c.failures)], m.Failure())
			}
		}
	}
}

// Failures returns the violations so far, earliest first, and at most one for each invariant.
func (c *Checker) Failures() []*trace.Failure { return c.failures }

// Score returns what the trace has shown so far.
func (c *Checker) Score() Score { return Score{} }

// CopyFrom makes the checker equal to src. It reuses the receiver's memory.
func (c *Checker) CopyFrom(src *Checker) {
	c.failures = src.failures
	for i, m := range c.monitors {
		m.CopyFrom(src.monitors[i])
	}
}

// AppendState appends a canonical encoding of the state, with times relative to now.
func (c *Checker) AppendState(now trace.Time, dst []byte) []byte {
	for _, m := range c.monitors {
		dst = m.AppendState(now, dst)
	}
	return dst
}
