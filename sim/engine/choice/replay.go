package choice

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// A Draw records one call to [Source.Choose].
//
// During replay, the zero Draw matches any label and yields 0. A [Parser] uses it for the zeros at the end of a
// recording, because the text format does not store their labels.
type Draw struct {
	Name  string // the label's name
	N     int    // number of possible values, at least 2
	Value int    // the value drawn, in [0, N)
}

// String formats d as "name value/n".
func (d Draw) String() string { return string(d.appendText(nil)) }

func (d Draw) appendText(dst []byte) []byte {
	dst = append(dst, d.Name...)
	dst = strconv.AppendInt(append(dst, ' '), int64(d.Value), 10)
	return strconv.AppendInt(append(dst, '/'), int64(d.N), 10)
}

// Recorder is a [Source] that forwards to another source and records the draws.
type Recorder struct {
	Source   Source
	Draws    []Draw
	Overflow bool // the run exceeded MaxDraws, so Draws is truncated
}

// MaxDraws is the maximum length of a recording, enough for about 200,000 steps.
const MaxDraws = 1 << 20

// Reset starts a new recording from source, reusing the storage of r.Draws.
func (r *Recorder) Reset(source Source) { *r = Recorder{Source: source, Draws: r.Draws[:0]} }

// Choose implements [Source].
func (r *Recorder) Choose(label Label, n int) int {
	value := r.Source.Choose(label, n)
	if n > 1 && len(r.Draws) == MaxDraws {
		r.Overflow = true
	} else if n > 1 {
		r.Draws = appendDraw(r.Draws, Draw{Name: label.Name, N: n, Value: value})
	}
	return value
}

// appendDraw doubles a full slice. The built-in append adds only a quarter, and so copies a long recording five times.
func appendDraw(draws []Draw, d Draw) []Draw {
	if len(draws) == cap(draws) {
		draws = slices.Grow(draws, len(draws))
	}
	return append(draws, d)
}

// Replay is a [Source] that repeats recorded draws. The zero value always returns 0.
//
// Draws from the [Scenario] stream come first, occur at most once each, and are matched by name. All other draws are
// matched in order.
//
// If a label appears nowhere in the recording, Replay returns 0 without reporting a mismatch. This keeps old recordings
// valid when the simulator gains new kinds of draws. Drawing past the end of the recording is still a mismatch.
//
// The first mismatch is saved as a [Divergence]. Replay then tries to resynchronize: for each draw, it looks a short
// distance ahead for a recorded draw with the same name. It returns the recorded value, clamped to the requested range,
// or 0 if there is no match.
type Replay struct {
	draws        []Draw
	scenarioLen  int      // number of leading draws that belong to the Scenario stream
	scenarioUsed int      // nonzero scenario draws consumed so far
	next         int      // index of the next draw to match in order
	made         int      // number of draws made so far
	absent       []string // labels that appear nowhere in draws
	diverged     *Divergence
	first        Divergence // storage for *diverged, to avoid an allocation
}

// ScenarioPrefix is the name prefix for all labels in the [Scenario] stream. No other label may use it.
const ScenarioPrefix = "scenario."

// ScenarioDraws returns the number of leading draws that belong to the [Scenario] stream.
func ScenarioDraws(draws []Draw) int {
	for i, d := range draws {
		if !strings.HasPrefix(d.Name, ScenarioPrefix) {
			return i
		}
	}
	return len(draws)
}

// lookahead is the number of recorded draws that Replay searches for a matching name after a mismatch. It is limited to
// a few simulation steps' worth, because a match further ahead probably belongs to an unrelated event.
const lookahead = 24

// Reset starts a replay. It retains draws without copying them.
func (r *Replay) Reset(draws []Draw) {
	r.draws = draws
	r.scenarioLen = ScenarioDraws(draws)
	r.scenarioUsed = 0
	r.made = 0
	r.absent = r.absent[:0]
	r.diverged = nil
	r.next = r.scenarioLen
}

// Choose implements [Source].
func (r *Replay) Choose(label Label, n int) int {
	if n <= 1 {
		checkCount(n)
		return 0
	}
	r.made++
	if label.Stream == Scenario {
		return r.scenario(label, n)
	}

	if r.next == len(r.draws) {
		r.diverge(r.next, Draw{}, label, n)
		return 0
	}
	d := r.draws[r.next]
	if d.N == n && d.Name == label.Name || d == (Draw{}) {
		r.next++
		return d.Value
	}
	if r.diverged == nil && r.lacks(label.Name) {
		return 0
	}

	r.diverge(r.next, d, label, n)
	for i, d := range r.draws[r.next:min(len(r.draws), r.next+lookahead)] {
		if d.Name == label.Name {
			r.next += i + 1
			return min(d.Value, n-1)
		}
	}
	return 0
}

// lacks reports whether name is absent from the recording. It caches absent names to avoid rescanning a long recording.
func (r *Replay) lacks(name string) bool {
	if !slices.Contains(r.absent, name) {
		if slices.ContainsFunc(r.draws, func(d Draw) bool { return d.Name == name }) {
			return false
		}
		r.absent = append(r.absent, name)
	}
	return true
}

// scenario looks up a draw of the Scenario stream by name.
func (r *Replay) scenario(label Label, n int) int {
	for i, d := range r.draws[:r.scenarioLen] {
		if d.Name != label.Name {
			continue
		}
		if d.N != n {
			r.diverge(i, d, label, n)
		}
		if d.Value != 0 {
			r.scenarioUsed++
		}
		return min(d.Value, n-1)
	}
	return 0
}

func (r *Replay) diverge(index int, want Draw, label Label, n int) {
	if r.diverged == nil {
		r.first = Divergence{Index: index, Made: r.made - 1, Want: want, Got: Draw{Name: label.Name, N: n}}
		r.diverged = &r.first
	}
}

// Divergence returns the first mismatch between the run and the recording, or nil. It is valid until Reset.
func (r *Replay) Divergence() *Divergence { return r.diverged }

// Left returns the number of recorded draws not yet consumed, ignoring scenario draws whose value is 0. A nonzero
// result at the end of a run means that the run diverged from the recording.
func (r *Replay) Left() int {
	left := len(r.draws) - r.next - r.scenarioUsed
	for _, d := range r.draws[:r.scenarioLen] {
		if d.Value != 0 {
			left++
		}
	}
	return left
}

// A Divergence is an error that describes where a run first departed from its recording.
type Divergence struct {
	Index int  // zero-based position in the recording
	Made  int  // number of earlier draws in the run, including any missing from the recording
	Want  Draw // the recorded draw; N is 0 if the recording had ended
	Got   Draw // the draw that the run requested; Value is unset
	Left  int  // if not 0, the run ended with this many recorded draws left, and only Made is set as well
}

// Error describes the requested and the recorded draw.
func (d *Divergence) Error() string {
	if d.Left > 0 {
		return fmt.Sprintf("choice: the run ends with %d of its recorded draws left", d.Left)
	}
	record := "ends"
	if d.Want.N > 0 {
		record = fmt.Sprintf("has %s of %d", d.Want.Name, d.Want.N)
	}
	return fmt.Sprintf("choice: draw %d: the run draws %s of %d, but the recording %s",
		d.Index, d.Got.Name, d.Got.N, record)
}
