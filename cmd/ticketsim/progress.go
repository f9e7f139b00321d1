package main

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"sync"
	"time"

	"ticketing/sim/tool/display"
	"ticketing/sim/tool/report"
)

// On a terminal, the progress line is redrawn in place. Elsewhere, lines are printed at doubling intervals.
const (
	progressRedraw      = 200 * time.Millisecond // redraw interval on a terminal
	progressIntervalMax = time.Minute            // longest interval between lines in a log
)

// progressDelay is the delay before the first line. Tests shorten it.
var progressDelay = 2 * time.Second

// work describes a task whose progress is shown.
type work struct {
	activity string        // description of a task without a rate; it replaces unit, atMost and limit
	unit     string        // plural noun for what is counted
	atMost   bool          // the total is only an upper bound
	limit    time.Duration // time limit; 0 means none

	terminalOnly bool // show the progress only on a terminal, which erases it again
}

// A progress reports on a task that takes longer than progressDelay.
type progress struct {
	work
	stderr *terminal
	began  time.Time
	ended  chan struct{}
	shown  sync.WaitGroup

	mu    sync.Mutex
	done  uint64 // units completed
	total uint64 // units expected; 0 if unknown
	note  string // summary of the results so far
}

// announcer returns a new announcer for stderr. Findings are not progress, so --quiet does not suppress them.
func (t *tool) announcer() *report.Announcer { return &report.Announcer{Out: t.stderr} }

// begin starts reporting progress. The caller must call end.
func (t *tool) begin(w work) *progress {
	p := &progress{work: w, stderr: t.stderr, began: time.Now(), ended: make(chan struct{})}
	isHidden := t.quiet || w.terminalOnly && t.stderr.width == nil
	if !isHidden {
		p.shown.Go(p.show)
	}
	return p
}

func (p *progress) show() {
	for wait := progressDelay; ; {
		select {
		case <-p.ended:
			return
		case <-time.After(wait):
		}

		took := time.Since(p.began)
		p.stderr.status(p.text(took))
		wait = progressRedraw
		if p.stderr.width == nil {
			wait = min(took, progressIntervalMax)
		}
	}
}

// update records how many units are done, and a note about the results so far.
func (p *progress) update(done, total uint64, note string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.done = done
	p.total = total
	p.note = note
}

// track is like update, but without a note.
func (p *progress) track(done, total uint64) { p.update(done, total, "") }

// A trackedReader reports the number of bytes read as progress.
type trackedReader struct {
	io.Reader
	progress   *progress
	done, size uint64
}

// Read implements io.Reader.
func (r *trackedReader) Read(into []byte) (int, error) {
	n, err := r.Reader.Read(into)
	r.done += uint64(n)
	r.progress.track(r.done, r.size)
	return n, err
}

// end stops reporting and clears the progress line.
func (p *progress) end() {
	close(p.ended)
	p.shown.Wait()
	_, _ = p.stderr.Write(nil) // any write clears the line
}

// text formats the progress line, with an estimate of the remaining time if there is one.
func (p *progress) text(took time.Duration) string {
	p.mu.Lock()
	defer p.mu.Unlock()

	line := fmt.Sprintf("%v: ", took.Round(time.Second))
	rate := fmt.Sprintf("%s %s, %s/s", display.FormatNumber(p.done), p.unit, formatRate(p.done, took))
	line += cmp.Or(p.activity, rate)
	if p.note != "" {
		line += ", " + p.note
	}

	seconds := (p.limit - took).Seconds()
	qualifier := "at most"
	if p.total > 0 && p.done > 0 {
		estimate := took.Seconds() * float64(p.total-min(p.total, p.done)) / float64(p.done)
		if p.limit == 0 || estimate < seconds {
			seconds = estimate
			if !p.atMost {
				qualifier = "about"
			}
		}
	}
	if seconds <= 0 || seconds > (1000*time.Hour).Seconds() { // no useful estimate
		return line
	}
	return fmt.Sprintf("%s, %s %v left", line, qualifier, time.Duration(seconds+0.5)*time.Second)
}

// formatRate formats n/took as a rate per second, such as "1,076". Rates below 10 have two significant digits, as in
// "2.5" or "0.042".
func formatRate(n uint64, took time.Duration) string {
	rate := float64(n) / max(took.Seconds(), 1e-9)
	if rate == 0 || rate >= 10 {
		return display.FormatNumber(uint64(rate))
	}
	decimals := 1 - int(math.Floor(math.Log10(rate))) // for two significant digits
	return fmt.Sprintf("%.*f", decimals, rate)
}
