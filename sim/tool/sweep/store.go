package sweep

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/gofrs/flock"

	"ticketing/sim/tool/output"
	"ticketing/sim/tool/session"
)

const (
	lockName     = "lock"
	resultsMax   = 100             // result files kept in a directory, and older ones kept for failed nights
	saveInterval = 2 * time.Second // how much work a killed sweep can lose, apart from its running batches
)

// A store keeps one sweep's [Result] current in its directory; see [Plan]. A nil store belongs to a sweep without a
// directory, and does nothing. A store is not safe for concurrent use.
type store struct {
	result   *Result
	number   int     // the N in the result file's name, sweeps/N.json
	previous *Result // the sweep before number, if begin may take it up; otherwise nil
	failed   *Result // the sweep that has failed this night, unless begin has taken it up; otherwise nil
	lock     *flock.Flock

	session   *session.Session     // only a template: each replay file runs in a fresh copy
	recorder  *session.Session     // like session, for the runs that save a failure; see [session.Lingering]
	files     map[string]savedFile // the replay files that fail on this sweep's code, by failure ID
	recording sync.Mutex           // guards result.Replayed while several findings are shrunk

	savedAt       time.Time // time of the latest checkpoint
	savedFailures int       // the number of findings, unconfirmed failures and new violations at savedAt
}

// openStore creates and locks r.Dir, and writes a result file for r, a new sweep. If another process holds the lock,
// the error identifies that process. The Result's Known and Code need not be set until [store.begin].
func openStore(r *Result) (*store, error) {
	// NFS grants an exclusive lock only on a file that is open for writing.
	lock := flock.New(filepath.Join(r.Dir, lockName), flock.SetFlag(os.O_CREATE|os.O_RDWR), flock.SetPermissions(0o666))
	s := &store{result: r, lock: lock, files: map[string]savedFile{}}
	if err := s.open(); err != nil {
		return nil, errors.Join(err, s.close())
	}
	return s, nil
}

func (s *store) open() error {
	r := s.result
	if err := s.lockDir(); err != nil {
		return err
	}
	// Remove what a killed sweep left behind. Package output names a temporary file ".NAME" followed by a number.
	for _, pattern := range []string{".*" + replayExt + "[0-9]*", resultsDir + "/.*.json[0-9]*"} {
		names, _ := fs.Glob(os.DirFS(r.Dir), pattern) // Glob fails only if the pattern is malformed.
		for _, name := range names {
			os.Remove(s.path(name))
		}
	}

	numbers, err := ResultNumbers(r.Dir)
	if err != nil {
		return err
	}
	s.number = 1 + slices.Max(append(numbers, 0))
	if s.previous = s.readPrevious(); s.previous != nil && s.previous.Build == 0 {
		s.number-- // That sweep could not start, so this one takes its place.
		s.previous = s.readPrevious()
	}
	if r.Night != "" {
		s.failed = s.findFailed(numbers)
	}
	// A sweep of this night that has not passed already keeps a report from passing, and says more than a new file.
	if s.failed != nil || s.previous != nil && !s.previous.Passed() {
		return nil
	}
	return s.addFile()
}

// findFailed returns the latest of the numbered sweeps that has failed this night, or nil.
func (s *store) findFailed(numbers []int) *Result {
	for _, n := range slices.Backward(numbers) {
		if r, err := ReadResult(s.result.Dir, n); err == nil && r.Night == s.result.Night && r.FailsNight() {
			return r
		}
	}
	return nil
}

// readPrevious returns the sweep before s.number if it belongs to the same night, and is unfinished or has a pass that
// can stand. Otherwise it returns nil.
func (s *store) readPrevious() *Result {
	r, err := ReadResult(s.result.Dir, s.number-1)
	if err != nil || r.Night != s.result.Night {
		return nil
	}
	r.named = s.result.named // They are not in the file, and may demand evidence that the sweep lacks.
	// A driver's build omits the code that the driver loads later, so an equal build does not prove equal code.
	passStands := r.Passed() && r.Night != "" && r.Driver == "" && r.Check() == nil
	if r.Verdict != nil && !passStands {
		return nil
	}
	return r
}

// isSameSweep reports whether a and b have the same code, flags and known list.
func isSameSweep(a, b *Result) bool {
	return a.Code == b.Code && a.Spec == b.Spec && a.Flags == b.Flags && a.Known == b.Known
}

// lockDir locks the directory and leaves a note that tells other processes who holds the lock.
func (s *store) lockDir() error {
	if err := os.MkdirAll(filepath.Join(s.result.Dir, resultsDir), 0o777); err != nil {
		return err
	}
	locked, err := s.lock.TryLock()
	if err != nil {
		return err
	}

	note := filepath.Join(s.result.Dir, "holder")
	if !locked {
		holder, _ := os.ReadFile(note)
		return fmt.Errorf("%s is in use by %s", s.result.Dir, holder)
	}
	host, _ := os.Hostname()
	holder := fmt.Appendf(nil, "process %d on %s, since %s", os.Getpid(), host, time.Now().Format(time.DateTime))
	return output.WriteBytes(note, holder)
}

// addFile saves the sweep and removes the oldest result files. The files of failed nights have a quota of their own, so
// that other sweeps cannot push them out.
func (s *store) addFile() error {
	if err := s.save(); err != nil {
		return err
	}
	numbers, err := ResultNumbers(s.result.Dir)
	failed := 0
	for _, n := range slices.Backward(numbers[:max(0, len(numbers)-resultsMax)]) {
		if r, readErr := ReadResult(s.result.Dir, n); readErr == nil && r.FailsNight() && failed < resultsMax {
			failed++
		} else {
			err = cmp.Or(err, os.Remove(resultPath(s.result.Dir, n)))
		}
	}
	return err
}

// begin records the Result's Code and Known. If the sweep repeats s.previous, begin returns to that sweep's file
// instead, and copies its progress and any verdict into the Result. If s.failed is still set afterwards, the sweep must
// not run.
func (s *store) begin(runner *session.Session) error {
	if s == nil {
		return nil
	}
	s.session, s.recorder = runner, runner.Fresh()
	s.recorder.Linger()
	repeats := s.previous != nil && isSameSweep(s.previous, s.result)
	switch {
	case repeats && s.previous.FailsNight(): // The continuation inherits the failure.
		s.failed = nil
	case s.failed != nil:
		return nil
	case !repeats:
		return s.addFile()
	}
	*s.result = *s.previous
	s.number--
	return output.Remove(resultPath(s.result.Dir, s.number+1))
}

// checkpoint saves a replay file for each new finding. It also saves the Result, if the sweep has found something new
// or a few seconds have passed.
func (s *store) checkpoint() error {
	if s == nil {
		return nil
	}
	if err := s.saveFindings(); err != nil {
		return err
	}
	failures := len(s.result.Findings) + len(s.result.Unconfirmed) + len(s.result.NewViolations())
	if failures == s.savedFailures && time.Since(s.savedAt) < saveInterval {
		return nil
	}
	s.savedAt, s.savedFailures = time.Now(), failures
	return s.save()
}

// save writes the result file.
func (s *store) save() error {
	if s == nil {
		return nil
	}
	text, err := json.MarshalIndent(s.result, "", "\t")
	if err != nil {
		return err
	}
	name := resultPath(s.result.Dir, s.number)
	return s.whileLocked(func() error { return output.WriteBytes(name, append(text, '\n')) })
}

// whileLocked calls write, unless the directory was removed, in which case another sweep may now own its name.
func (s *store) whileLocked(write func() error) error {
	if err := s.checkLock(); err != nil {
		return err
	}
	err := write()
	return cmp.Or(s.checkLock(), err)
}

// checkLock returns an error if the locked file is no longer in the directory.
func (s *store) checkLock() error {
	locked, err := s.lock.Stat()
	if err != nil {
		return err
	}
	named, err := os.Stat(s.lock.Path())
	if errors.Is(err, fs.ErrNotExist) || err == nil && !os.SameFile(locked, named) {
		return fmt.Errorf("%s was removed or replaced during the sweep, so the results are not saved", s.result.Dir)
	}
	return err
}

// close unlocks the directory.
func (s *store) close() error { return s.lock.Close() }
