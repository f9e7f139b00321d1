package clock

import (
	"encoding/binary"
	"fmt"
)

// Limits of a [Local] clock.
const (
	maxPPM   = 500_000    // maximum drift in either direction, in parts per million
	maxLocal = Never >> 4 // maximum global time and clock reading: about 18 years
	million  = 1_000_000
)

// Local is the clock of one process, with its own offset and drift. It is monotonic between jumps and may be copied.
// The zero value shows global time.
type Local struct {
	origin Time  // global time of the last jump
	base   Time  // clock reading just after the last jump
	ppm    int64 // drift in parts per million; positive is fast
}

// NewLocal returns a clock that reads offset at global time 0 and runs fast by ppm parts per million, or slow if ppm is
// negative. It panics if |ppm| > 500,000 or |offset| > 18 years.
func NewLocal(offset Time, ppm int64) Local {
	if ppm < -maxPPM || ppm > maxPPM {
		panic(fmt.Sprintf("clock: drift of %d ppm is out of range", ppm))
	}
	checkReading(offset)
	return Local{base: offset, ppm: ppm}
}

func checkReading(t Time) {
	if t < -maxLocal || t > maxLocal {
		panic(fmt.Sprintf("clock: reading of %dns is out of range", t))
	}
}

// Local returns the clock's reading at the given global time. It panics if global precedes the last jump or exceeds
// about 18 years.
func (l *Local) Local(global Time) Time {
	elapsed := global - l.origin
	if elapsed < 0 || global > maxLocal {
		panic(fmt.Sprintf("clock: global time %dns is out of range", global))
	}
	if l.ppm == 0 {
		return l.base + elapsed
	}

	// Scale quotient and remainder separately: elapsed*rate would overflow after a few hours.
	rate := Time(million + l.ppm)
	return l.base + elapsed/million*rate + elapsed%million*rate/million
}

// Global is the inverse of Local: it returns the earliest global time, not before the last jump, at which the clock
// reads at least local. It assumes no further jumps, and returns Never if local > 18 years.
func (l *Local) Global(local Time) Time {
	if local <= l.base {
		return l.origin
	}
	if local > maxLocal {
		return Never
	}

	ahead := local - l.base
	if l.ppm == 0 {
		return l.origin + ahead
	}
	rate := Time(million + l.ppm)
	return l.origin + ahead/rate*million + (ahead%rate*million+rate-1)/rate
}

// Jump moves the clock forward at global time now, or backward if by is negative. It panics if the new reading is
// outside ±18 years.
func (l *Local) Jump(now, by Time) {
	base := l.Local(now) + by
	checkReading(base)
	l.base = base
	l.origin = now
}

// AppendState appends the canonical encoding of l at global time now. Clocks with equal encodings advance identically.
// The reading is omitted because processes use only differences between readings.
func (l *Local) AppendState(now Time, dst []byte) []byte {
	dst = binary.AppendVarint(dst, l.ppm)
	phase := (now - l.origin) % million * (million + Time(l.ppm)) % million // sub-nanosecond part of the reading
	return binary.AppendUvarint(dst, uint64(phase))
}
