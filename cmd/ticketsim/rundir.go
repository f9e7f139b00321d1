package main

import (
	"errors"
	"fmt"
	"path/filepath"

	"ticketing/sim/adapter/host"
	"ticketing/sim/spec"
	"ticketing/sim/tool/display"
	"ticketing/sim/tool/exit"
	"ticketing/sim/tool/session"
)

// runDirectory replays every replay file under the target directory and prints one line for each.
func (c *runCmd) runDirectory(t *tool) error {
	known, err := c.loadKnown()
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
		if r.State == session.Unreadable {
			r.Why = err.Error()
		}
		isStopped := t.isInterruption(err) || host.Reached(host.Explain(err))
		if !isStopped || r.Fails() {
			c.printLine(t, &r)
		}
		if t.isInterruption(err) {
			stopped = errors.Join(r.Err(), t.unfinished(err,
				fmt.Sprintf("%d of %d replay files did not finish, starting with %s", len(files)-i, len(files), file)))
			break
		}
		if isStopped {
			if r.Command != "" { // Otherwise the client did not even start.
				err = errors.Join(err, limitHint(r.Command))
			}
			return errors.Join(failed, err)
		}

		failed = errors.Join(failed, err)
		finished++
		states[r.State]++
		others += len(r.Others)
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

// printLine prints the outcome of one of the directory's files.
func (c *runCmd) printLine(t *tool, o *outcome) {
	defer t.out.Flush() // The command may be killed during the next file. tool.run reports write errors.
	if c.JSON {
		t.encode(o)
		return
	}
	fmt.Fprint(t.out, t.headline(o.verdict()))
	for _, other := range o.Others {
		fmt.Fprintln(t.out, "    another run fails with", other.Result.ID())
	}
	if o.Fails() {
		fmt.Fprintln(t.out, "   ", o.Command)
	}
}

// replayFile loads and replays the file at the given path.
func (c *runCmd) replayFile(t *tool, path string, known spec.Known) (outcome, error) {
	request := session.Request{Print: t.showPrint}
	s, err := c.openFile(t, &request, path, known)
	if err != nil {
		return outcome{Path: path, State: session.Unreadable}, err
	}
	defer s.Close()

	o, err := c.investigate(t, s, request, path)
	if err != nil && !o.Fails() {
		o.State = session.Unreadable
	}
	return o, errors.Join(o.Err(), err)
}
