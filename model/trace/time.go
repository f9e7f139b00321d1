package trace

import (
	"fmt"
	"math"
	"strings"
	"time"
)

// Time is virtual time: an instant, measured from the start of the simulation, or the span between two instants.
type Time = time.Duration

// Never is later than every event.
const Never Time = math.MaxInt64

// Units of Time.
const (
	Microsecond = time.Microsecond
	Millisecond = time.Millisecond
	Second      = time.Second
)

// Seconds formats a non-negative instant in seconds. It always prints six decimals, so that columns line up.
func Seconds(t Time) string {
	return fmt.Sprintf("%d.%06d", t/Second, t%Second/Microsecond)
}

// Span formats a duration in milliseconds with up to three decimal places, such as "1.5 ms".
func Span(t Time) string {
	if t < 0 {
		return "-" + Span(-t)
	}
	text := fmt.Sprintf("%d.%03d", t/Millisecond, t%Millisecond/Microsecond)
	return strings.TrimSuffix(strings.TrimRight(text, "0"), ".") + " ms"
}
