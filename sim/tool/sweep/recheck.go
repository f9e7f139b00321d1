package sweep

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"ticketing/sim"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/session"
)

// This file runs the replay files that a sweep finds in its directory.

// replay runs every replay file in the directory and saves the outcomes in the Result. Any other failure that turns up
// along the way gets its own finding and replay file. If ctx is done, replay skips the remaining files.
func (s *store) replay(ctx context.Context) error {
	if s == nil {
		return nil
	}
	entries, err := os.ReadDir(s.path("."))
	if err != nil {
		return err
	}
	var others []otherFailure
	var stopped error
	// What failed before a sweep was stopped still counts, even if the file now passes or is gone.
	s.result.Replayed = slices.DeleteFunc(s.result.Replayed, func(f Finding) bool { return !f.Fails() })
	for _, e := range entries {
		if !isReplayFile(e) || ctx.Err() != nil || stopped != nil {
			continue
		}
		f, found, err := s.runFile(e.Name())
		if err == nil || f.Fails() {
			s.addReplayed(f)
		}
		for _, run := range found {
			others = append(others, otherFailure{run, e.Name()})
		}
		stopped = cmp.Or(limitInFile(err, s.path(e.Name())), s.save())
	}

	for _, other := range others {
		if _, hasFile := s.files[other.Result.ID()]; !hasFile {
			stopped = cmp.Or(stopped, limitInFile(s.saveOther(other), s.path(other.foundIn)))
		}
	}
	// A continued sweep may have been killed before it saved a file. Only a complete replay shows which are missing.
	if stopped == nil && ctx.Err() == nil {
		stopped = s.saveFindings()
	}
	return cmp.Or(stopped, s.save())
}

// addReplayed records the outcome of a replay file. If the file has already failed with the same ID, only another
// failure replaces that outcome.
func (s *store) addReplayed(f Finding) {
	r := s.result
	isSame := func(g Finding) bool { return g.ReplayFile == f.ReplayFile && g.ID == f.ID }
	if i := slices.IndexFunc(r.Replayed, isSame); i < 0 {
		r.Replayed = append(r.Replayed, f)
	} else if f.Fails() {
		r.Replayed[i] = f
	}
}

// isReplayFile reports whether a sweep runs the given entry of its directory. It skips hidden files, such as an
// editor's lock file.
func isReplayFile(e fs.DirEntry) bool {
	return filepath.Ext(e.Name()) == replayExt && !strings.HasPrefix(e.Name(), ".")
}

// runFile replays the named file. It returns the outcome as a Finding, along with any unrelated failures found during
// the replay. A file that still reproduces its failure is added to s.files, so that the sweep does not save a second
// file for the same failure, and gets its draws if it has none. After an error, the results hold only the failures that
// were found until then.
func (s *store) runFile(name string) (f Finding, others []replay.Recording, err error) {
	f = Finding{ID: name, ReplayFile: name, Replay: session.Unreadable}
	f.Example.Verdict = sim.Unknown
	if !utf8.ValidString(name) { // The result file is JSON, so it would name another file.
		f.Note = fmt.Sprintf("the name %q is not valid UTF-8; rename the file", s.path(name))
		return f, nil, nil
	}
	file, err := replay.Load(s.path(name))
	if err != nil {
		f.Note = err.Error() + "; repair or delete it"
		return f, nil, nil
	}

	runner := s.session.Fresh()
	defer runner.Close()
	r, err := runner.Investigate(context.Background(), session.Request{File: file, Record: file.Seeded})
	if err != nil && !r.State.Fails() {
		return f, r.Others, err
	}
	isOwn := slices.Contains(s.result.Written, name)
	if isOwn && file.Seeded && r.State == session.FailsDifferently { // The sweep reports that when it counts the seed.
		r.State = session.NotReproduced
	}
	f.Replay, f.Note, f.ReplayKnown = r.State, r.Why, r.Result.Known
	if r.Fuzzed { // We do not know which known violations the fuzzed runs hit, so keep the whole list.
		f.ReplayKnown = runner.Known
	}
	switch untestable := session.Untestable(&r.Result); {
	case untestable != nil:
		f.Replay, f.Note = session.Unreadable, s.path(name)+": "+untestable.Error()
		return f, slices.DeleteFunc(r.Others, isUntestable), nil
	case r.State == session.Unreadable:
		f.Note = s.path(name) + ": " + r.Why + "; move it to the directory for that client"
		f.Example.Spec = file.Spec
		return f, nil, nil
	case !r.State.Fails():
		// Use the recorded failure as the example, since a passing result would not show what was fixed.
		r.Result = sim.Result{Spec: file.Spec, Verdict: file.Verdict, Property: file.Property, Symptom: file.Symptom}
	case !file.Seeded || r.File.Seeded || !r.File.Expects(r.Result): // There are no draws to add.
	case r.Result.Verdict == sim.Unknown: // A limit gets no file.
	case file.Expects(r.Result): // With its draws, the failure outlives a change of the code.
		r.File.Symptom = file.Symptom // Someone may have edited the ID.
		saveErr := s.saveFile(name, r.File)
		file.Seeded, err = saveErr != nil, cmp.Or(err, saveErr)
	default: // The draws get a file of their own, because this one may be the only test of another bug.
		r.Others = append(r.Others, r.Recording)
	}

	saved := savedFile{name: name, known: f.ReplayKnown, seedOnly: file.Seeded, seed: file.Seed}
	if isOwn { // It keeps its finding even if the client fails only now and then.
		s.files[file.ID()] = saved
	} else if r.State == session.StillFails {
		saved.run = abridge(r.Result)
		s.files[r.Result.ID()] = saved
	}
	f.SeedOnly = file.Seeded
	f.setExample(&r.Result)
	if r.Result.Verdict == sim.Pass { // A passing run has no failure ID, so identify the finding by its file.
		f.ID = name
	}
	return f, r.Others, err
}

func isUntestable(run replay.Recording) bool { return session.Untestable(&run.Result) != nil }

// An otherFailure is one of the [session.Account.Others] of the named replay file.
type otherFailure struct {
	replay.Recording
	foundIn string
}

// otherFinding returns the finding for a failure that turned up while the named file was checked or recorded.
func (s *store) otherFinding(res *sim.Result, foundIn string) Finding {
	f := Finding{ReplayFile: foundIn, ReplayKnown: s.session.Known, Replay: session.FailsDifferently}
	f.Note = "found while checking an earlier finding"
	f.setExample(res)
	return f
}

// saveOther adds a finding for a failure that was found while checking an earlier finding, and saves its run.
func (s *store) saveOther(other otherFailure) error {
	f := s.otherFinding(&other.Result, other.foundIn)
	defer func() { s.addReplayed(f) }()
	// A fuzzed run has no seed. Without a recording that fails like it, only the earlier file leads to the failure.
	if !other.File.Expects(other.Result) {
		return nil
	}

	other.File.Comment = "" // If there is one, it describes the earlier file's failure.
	run, err := s.record(context.Background(), s.recorder, other.foundIn, session.Request{Seen: &other.Recording})
	if run.Result.ID() != f.ID {
		return err
	}
	name := s.newFileName(&other.Result)
	if err := s.saveFile(name, run.File); err != nil { // The draws are worth saving even if their events are missing.
		return err
	}
	f.ReplayFile, f.ReplayKnown, f.Replay, f.SeedOnly = name, other.Result.Known, session.StillFails, run.File.Seeded
	s.files[f.ID] = savedFile{name: name, known: f.ReplayKnown, run: abridge(other.Result), seedOnly: f.SeedOnly}
	return err
}
