package main

import (
	"fmt"
	"io"
	"sync"
	"time"

	"ticketing/sim/report"
)

// When a progress is shown. On a terminal it changes all the time; elsewhere there are few lines, the longer it takes
// the fewer.
const (
	progressAfter  = 2 * time.Second
	progressEvery  = 200 * time.Millisecond // on a terminal
	progressSeldom = time.Minute            // at least so often elsewhere
)

type work struct {
	unit   string        // what is counted, in the plural
	atMost bool          // the end may come long before the total is reached
	limit  time.Duration // 0: none
}

// progress shows how far a command is, if that takes longer than progressAfter.
type progress struct {
	work
	stderr *terminal
	began  time.Time
	ended  chan struct{}
	shown  sync.WaitGroup

	mu    sync.Mutex
	done  uint64 // units
	total uint64 // 0: unknown
	note  string // what was found so far
}

// begin begins to show the progress of a work, until end.
func (t *tool) begin(w work) *progress {
	p := &progress{work: w, stderr: t.stderr, began: time.Now(), ended: make(chan struct{})}
	if !t.quiet {
		p.shown.Go(p.show)
	}
	return p
}

func (p *progress) show() {
	for wait := progressAfter; ; {
		select {
		case <-p.ended:
			return
		case <-time.After(wait):
		}
		took := time.Since(p.began)
		p.stderr.status(p.text(took))
		if wait = progressEvery; p.stderr.width == nil {
			wait = min(took, progressSeldom)
		}
	}
}

// update sets how many of the units are done, and what was found.
func (p *progress) update(done, total uint64, note string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.done, p.total, p.note = done, total, note
}

// track is update without a note.
func (p *progress) track(done, total uint64) { p.update(done, total, "") }

// trackedReader updates a progress with the bytes that are read.
type trackedReader struct {
	io.Reader
	progress   *progress
	done, size uint64
}

func (r *trackedReader) Read(into []byte) (int, error) {
	n, err := r.Reader.Read(into)
	r.done += uint64(n)
	r.progress.track(r.done, r.size)
	return n, err
}

func (p *progress) end() {
	close(p.ended)
	p.shown.Wait()
	_, _ = p.stderr.Write(nil) // removes the line
}

func (p *progress) text(took time.Duration) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	line := fmt.Sprintf("%v: ", took.Round(time.Second))
	if p.done+p.total == 0 {
		return line + p.unit
	}
	line += fmt.Sprintf("%s %s, %s/s",
		report.FormatNumber(p.done), p.unit, report.FormatNumber(rate(p.done, took)))
	if p.note != "" {
		line += ", " + p.note
	}
	seconds, kind := p.limit.Seconds()-took.Seconds(), "at most"
	if p.total > 0 && p.done > 0 {
		estimate := took.Seconds() * float64(p.total-min(p.total, p.done)) / float64(p.done)
		if p.limit == 0 || estimate < seconds {
			seconds = estimate
			if !p.atMost {
				kind = "about"
			}
		}
	}
	if seconds <= 0 || seconds > (1000*time.Hour).Seconds() { // nothing is known
		return line
	}
	return fmt.Sprintf("%s, %s %v left", line, kind, time.Duration(seconds+0.5)*time.Second)
}

func rate(n uint64, took time.Duration) uint64 {
	return uint64(float64(n) / max(took.Seconds(), 1e-9))
}
