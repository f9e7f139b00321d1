package main

import (
	"errors"
	"fmt"
	"path/filepath"

	"ticketing/sim"
	"ticketing/sim/adapter/host"
	"ticketing/sim/spec"
	"ticketing/sim/tool/display"
	"ticketing/sim/tool/exit"
	"ticketing/sim/tool/session"
)

// runDirectory replays every replay file under the target directory and prints one line for each.
func (c *runCmd) runDirectory(t *tool) error {
	known, err := loadKnown(c.Known)
	if err != nil {
		return err
	}
	var files []string
	err = walkFiles(c.Target, func(file string, isDir bool) error {
		if !isDir && filepath.Ext(file) == ".replay" {
			files = append(files, file)
		}
		return nil
	})
	if err != nil {
		return err
	}
	if len(files) == 0 {
		return exit.With(exit.Unknown, "%s contains no *.replay files", c.Target)
	}

	var failed, stopped error
	finished, others := 0, 0
	states := map[session.ReplayState]int{}
	p := t.begin(work{unit: "replay files"})
	defer p.end()
	for i, file := range files {
		p.update(uint64(i), uint64(len(files)), fmt.Sprintf("%d still fail", states[session.StillFails]))

		r, err := c.replayFile(t, file, known)
		if t.isInterruption(err) {
			stopped = errors.Join(replayError(&r.Replayed), t.unfinished(err,
				fmt.Sprintf("%d of %d replay files did not finish, starting with %s", len(files)-i, len(files), file)))
			break
		}
		if host.Reached(host.Explain(err)) {
			if r.Command != "" { // Otherwise the client did not even start.
				err = errors.Join(err, limitHint(r.Command))
			}
			return errors.Join(failed, err)
		}
		if r.State == session.Unreadable {
			r.Why = err.Error()
		}

		failed = errors.Join(failed, err)
		finished++
		states[r.State]++
		others += len(r.Others)
		if c.JSON {
			t.encode(&r)
		} else {
			fmt.Fprint(t.out, t.headline(r.verdict()))
			for _, other := range r.Others {
				fmt.Fprintln(t.out, "    another run fails with", other.Result.ID())
			}
			if r.Fails() {
				fmt.Fprintln(t.out, "   ", r.Command)
			}
		}
		t.out.Flush() // The command may be killed during the next file. tool.run reports write errors.
	}

	summary := fmt.Sprintf("%s: %d still fail, %d fail differently, %d pass, %d no longer reproduce, %d unreadable",
		display.Plural(finished, "replay file"), states[session.StillFails], states[session.FailsDifferently],
		states[session.Passes], states[session.NotReproduced], states[session.Unreadable])
	if others > 0 {
		summary += "; " + display.Plural(others, "other failure") + " found along the way"
	}
	if failed == nil {
		t.stderr.say(summary)
		return stopped
	}
	status, _ := exit.Of(failed)
	return errors.Join(exit.With(status, "%s", summary), stopped)
}

// replayFile loads and replays the file at the given path.
func (c *runCmd) replayFile(t *tool, path string, known spec.Known) (outcome, error) {
	file, err := c.load(t, path)
	if err != nil {
		return unreadable(path), err
	}
	s, err := t.session(file.Spec, c.clientFlags)
	if err != nil {
		return unreadable(path), err
	}
	defer s.Close()

	o, err := c.replay(s, path, file, known)
	if err == nil && s.HidesRuns() {
		_, err = o.Replayed.File.Replay(s.Showing(t.showPrint), sim.Config{}) // The outcome is already known.
	}
	return o, errors.Join(replayError(&o.Replayed), err)
}
