package apptest

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"
)

// A timeline lists a run's events in order. Some may have been left out.
type timeline struct {
	events []event
	total  int // number of events that were added
}

// An event is one line of a timeline.
type event struct {
	number    int // counts from 1
	at        time.Duration
	role      role
	key, call string // the lock and the store call that the event concerns, if known
	text      string
}

type role uint8

const (
	plainLine  role = iota
	faultLine       // a fault begins
	repairLine      // a fault ends
	expiryLine
	logLine
)

const (
	screenful = 20     // events in the report of a failure
	eventsMax = 20_000 // events that a timeline keeps
	textMax   = 240    // characters of an event
)

// quote puts a key or a call's name in quotes. Unlike strconv.Quote, it leaves the text as the program wrote it.
func quote(name string) string { return `"` + name + `"` }

func (t *timeline) add(e event) {
	if len(e.text) > textMax {
		if short := fmt.Sprintf("%.*s", textMax, e.text); short != e.text {
			e.text = short + "..."
		}
	}
	if len(t.events) == eventsMax {
		*t = t.excerpt(eventsMax / 2)
	}
	t.total++
	e.number = t.total
	t.events = append(t.events, e)
}

// excerpt returns the faults, and the other events that best explain a failure, up to about n in all. Those are the
// events nearest to a fault or to the end, as a ruler measures it.
func (t timeline) excerpt(n int) timeline {
	if len(t.events) <= n {
		return t
	}
	distances := make([]int, len(t.events))
	ruler := newRuler(t.events)
	for i, e := range t.events {
		distances[i] = ruler.measure(e, 1)
	}
	// What follows a fault is more telling than what precedes it, or the end of the run.
	ruler.restart()
	scale := 2
	for i, e := range slices.Backward(t.events) {
		distances[i] = min(distances[i], ruler.measure(e, scale))
		switch e.role {
		case faultLine:
			scale = 2
		case repairLine:
			scale = 1
		}
	}

	cutoff := max(1, slices.Sorted(slices.Values(distances))[n])
	excerpt := timeline{total: t.total}
	for i, e := range t.events {
		if distances[i] < cutoff {
			excerpt.events = append(excerpt.events, e)
		}
	}
	return excerpt
}

// A ruler measures how far a sequence of events has come since the beginning or end of a fault. It counts three classes
// of events separately, so that neither polling nor an unrelated busy lock crowds out the others.
type ruler struct {
	keys, calls map[string]bool // those that met a fault or an expiry
	counts      map[string]int  // number of events with each shape
	rareBelow   int

	rare, related, unrelated int // the distance in each class
}

// unrelatedCost is how many related or rare events are worth as much as one other.
const unrelatedCost = 12

// newRuler returns a ruler for the given events, which starts far from any fault.
func newRuler(events []event) *ruler {
	const far = 1 << 30
	r := &ruler{keys: map[string]bool{}, calls: map[string]bool{}, counts: map[string]int{}}
	r.rare, r.related, r.unrelated = far, far, far
	for _, e := range events {
		if e.role == faultLine || e.role == expiryLine {
			r.keys[e.key], r.calls[e.call] = e.key != "", e.call != ""
		}
		r.counts[e.shape()]++
	}
	r.rareBelow = slices.Max(slices.Collect(maps.Values(r.counts))) / 4
	return r
}

// shape returns e's text without its digits, which repetitions of one action tend to share.
func (e event) shape() string { return strings.Join(strings.FieldsFunc(e.text, unicode.IsDigit), "") }

func (r *ruler) restart() { r.rare, r.related, r.unrelated = 0, 0, 0 }

// measure advances by one event of the given length, and returns its distance.
func (r *ruler) measure(e event, length int) int {
	switch {
	case e.role == faultLine || e.role == repairLine:
		r.restart()
		return 0
	case (e.call != "" || e.role != plainLine) && r.counts[e.shape()] < r.rareBelow:
		r.rare += length
		return r.rare
	case len(r.keys) == 0 || r.keys[e.key] || r.calls[e.call] || e.role == logLine:
		r.related += length
		return r.related
	}
	r.unrelated += length * unrelatedCost
	return r.unrelated
}

// String returns a table of the events, with the faults marked.
func (t timeline) String() string {
	if t.total == 0 {
		return ""
	}
	var b strings.Builder
	b.WriteString("     #  time (s)  event\n")
	for _, e := range t.events {
		mark := ' '
		if e.role == faultLine {
			mark = '>'
		}
		fmt.Fprintf(&b, "%c%5d %9.3f  %s\n", mark, e.number, e.at.Seconds(), strings.ReplaceAll(e.text, "\n", " "))
	}
	return b.String()
}
