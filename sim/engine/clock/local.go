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

// Local is the clock of one process, with its own offset and drift. It never goes backward except through Jump. A Local
// may be copied. The zero value is a clock that matches global time.
type Local struct {
	origin Time  // global time of the last jump
	base   Time  // clock reading just after the last jump
	ppm    int64 // drift in parts per million; positive is fast
}

// NewLocal returns a clock with the given initial offset from global time and the given drift in parts per million. A
// positive drift makes the clock run fast. NewLocal panics if |ppm| > 500,000 or |offset| > 18 years.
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

// Local returns the clock's reading at the given global time. It panics if that time is before the last jump or more
// than about 18 years into the simulation.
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

// Global is the inverse of Local. It returns the global time at which the clock reaches the given reading, assuming no
// further jumps. If the last jump left the clock at or past that reading, Global returns the time of the jump. It
// returns Never for readings beyond about 18 years.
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

// Jump adjusts the clock by the given amount, which may be negative. The now argument is the current global time. Jump
// panics if the new reading is outside ±18 years.
func (l *Local) Jump(now, by Time) {
	base := l.Local(now) + by
	checkReading(base)
	l.base = base
	l.origin = now
}

// AppendState appends the canonical encoding of the clock at the given global time. Clocks with equal encodings advance
// identically. The encoding omits the current reading because processes use their clocks only to measure elapsed time.
func (l *Local) AppendState(now Time, dst []byte) []byte {
	dst = binary.AppendVarint(dst, l.ppm)
	phase := (now - l.origin) % million * (million + Time(l.ppm)) % million // sub-nanosecond part of the reading
	return binary.AppendUvarint(dst, uint64(phase))
}
