package apptest

import (
	"fmt"
	"slices"
	"strings"
	"time"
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
	token     uint64 // of a grant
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

// A ruler measures how far a sequence of events has come since the beginning or end of a fault. Neither polling nor an
// unrelated busy lock adds to the distance of the other events, so they crowd nothing out.
type ruler struct {
	keys, calls        map[string]bool // those that met a fault or an expiry
	related, unrelated int             // the distance so far, for each class of events
	seen               map[string]int  // how often each text has occurred since the fault
}

const (
	unrelatedCost = 12 // the length of an unrelated event, in related ones
	repeatsMax    = 2  // an event is mere repetition after this many; the second can be the bug
)

// newRuler returns a ruler for the given events, which starts far from any fault.
func newRuler(events []event) *ruler {
	const far = 1 << 30
	r := &ruler{keys: map[string]bool{}, calls: map[string]bool{}, related: far, unrelated: far, seen: map[string]int{}}
	for _, e := range events {
		if e.role == faultLine || e.role == expiryLine {
			r.keys[e.key], r.calls[e.call] = e.key != "", e.call != ""
		}
	}
	return r
}

func (r *ruler) restart() {
	r.related, r.unrelated = 0, 0
	clear(r.seen)
}

// measure advances by one event of the given length, and returns its distance.
func (r *ruler) measure(e event, length int) int {
	if e.role == faultLine || e.role == repairLine {
		r.restart()
		return 0
	}

	distance := &r.related
	if len(r.keys) > 0 && !r.keys[e.key] && !r.calls[e.call] && e.role != logLine {
		distance, length = &r.unrelated, length*unrelatedCost
	}
	if r.seen[e.text]++; r.seen[e.text] > repeatsMax {
		return *distance + r.seen[e.text]*unrelatedCost
	}
	*distance += length
	return *distance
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
		fmt.Fprintf(&b, "%c%5d %9.3f  %s", mark, e.number, e.at.Seconds(), strings.ReplaceAll(e.text, "\n", " "))
		if e.token != 0 {
			fmt.Fprint(&b, ", token ", e.token)
		}
		b.WriteByte('\n')
	}
	return b.String()
}
