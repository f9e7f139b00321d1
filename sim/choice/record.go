package choice

import (
	"fmt"
	"slices"
	"strings"
)

// Draw is one question and its answer.
type Draw struct {
	Name  string // of the label
	N     int    // how many answers there were, 2 or more
	Value int    // 0..N-1
}

func (p Draw) String() string { return fmt.Sprintf("%s %d/%d", p.Name, p.Value, p.N) }

// Recorder asks another source and keeps the picks.
type Recorder struct {
	Source Source
	Draws  []Draw
}

// Reset starts a record of the answers of source. It reuses the memory of the last.
func (r *Recorder) Reset(source Source) { r.Source, r.Draws = source, r.Draws[:0] }

func (r *Recorder) Choose(label Label, n int) int {
	answer := r.Source.Choose(label, n)
	if n > 1 {
		r.Draws = append(r.Draws, Draw{label.Name, n, answer})
	}
	return answer
}

// Replay answers from recorded picks. At the first question that differs from the record it keeps a Divergence: from
// there on the run is another one. Replay then uses the record as far as it can: a question gets the next pick of its
// name that is near, and 0 if there is none. An answer out of range becomes the last one in range.
//
// The questions of the stream Scenario come first, each at most once, and are answered by name. A question whose name
// the record does not have gets 0, the calmest answer, and is no difference. So a record stays useful when worlds ask
// more.
type Replay struct {
	picks    []Draw
	head     int // the picks of the scenario come first
	asked    int // of these, the ones that are not 0 and were asked for
	next     int
	diverged *Divergence
	first    Divergence // where diverged points to
}

// ScenarioPrefix is the start of the names of the labels of the stream Scenario, and of no others.
const ScenarioPrefix = "scenario."

// ScenarioDraws is how many picks of a record are the scenario's. They come first.
func ScenarioDraws(picks []Draw) int {
	for i, p := range picks {
		if !strings.HasPrefix(p.Name, ScenarioPrefix) {
			return i
		}
	}
	return len(picks)
}

// near is how many picks a Replay that has diverged looks through for a name: about those of a few steps. Farther on,
// the same question is more likely to be about something else.
const near = 24

// Reset starts a replay of picks, which it does not copy.
func (r *Replay) Reset(picks []Draw) {
	r.picks, r.head, r.asked, r.diverged = picks, ScenarioDraws(picks), 0, nil
	r.next = r.head
}

func (r *Replay) Choose(label Label, n int) int {
	if n <= 1 {
		checkCount(n)
		return 0
	}
	if label.Stream == Scenario {
		return r.scenario(label, n)
	}
	var p Draw
	if r.next < len(r.picks) {
		p = r.picks[r.next]
	}
	if p.N == n && p.Name == label.Name {
		r.next++
		return p.Value
	}
	if r.diverged == nil && !slices.ContainsFunc(r.picks, func(p Draw) bool { return p.Name == label.Name }) {
		return 0
	}
	r.diverge(r.next, p, label, n)
	for i, p := range r.picks[r.next:min(len(r.picks), r.next+near)] {
		if p.Name == label.Name {
			r.next += i + 1
			return min(p.Value, n-1)
		}
	}
	return 0
}

// scenario answers by name.
func (r *Replay) scenario(label Label, n int) int {
	for i, p := range r.picks[:r.head] {
		if p.Name != label.Name {
			continue
		}
		if p.N != n {
			r.diverge(i, p, label, n)
		}
		if p.Value != 0 {
			r.asked++
		}
		return min(p.Value, n-1)
	}
	return 0
}

func (r *Replay) diverge(index int, want Draw, label Label, n int) {
	if r.diverged == nil {
		r.first = Divergence{Index: index, Want: want, Got: Draw{label.Name, n, 0}}
		r.diverged = &r.first
	}
}

// Divergence is where the replay left the record, or nil. It is valid until Reset.
func (r *Replay) Divergence() *Divergence { return r.diverged }

// Left is how many picks were never asked for. Of the scenario's, only those that are not 0 count. A run that ends with
// some left has diverged too.
func (r *Replay) Left() int {
	left := len(r.picks) - r.next - r.asked
	for _, p := range r.picks[:r.head] {
		if p.Value != 0 {
			left++
		}
	}
	return left
}

// Divergence says where a run stopped asking what was recorded. It is an error.
type Divergence struct {
	Index int  // of the pick, from 0
	Want  Draw // what was recorded; N is 0 if the record had ended
	Got   Draw // what was asked; Answer means nothing
}

func (d *Divergence) Error() string {
	record := "ends"
	if d.Want.N > 0 {
		record = fmt.Sprintf("has %s of %d", d.Want.Name, d.Want.N)
	}
	return fmt.Sprintf("choice: pick %d: the run asks %s of %d, and the record %s", d.Index, d.Got.Name, d.Got.N,
		record)
}
