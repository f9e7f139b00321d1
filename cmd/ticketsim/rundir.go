package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"ticketing/sim"
	"ticketing/sim/replay"
	"ticketing/sim/report"
	"ticketing/sim/sweep"
)

// unreadable is the state of a file that cannot be loaded.
const unreadable sweep.ReplayState = "unreadable"

// runDirectory replays every replay file under the target directory and prints one line for each.
func (c *runCmd) runDirectory(t *tool) error {
	var files []string
	err := filepath.WalkDir(c.Target, func(file string, _ fs.DirEntry, err error) error {
		if filepath.Ext(file) == ".replay" {
			files = append(files, file)
		}
		return err
	})
	if err != nil {
		return err
	}
	if len(files) == 0 {
		return exitWith(statusUnknown, "%s contains no *.replay files", c.Target)
	}

	s := sweep.NewSession(t.newRunner)
	var failed error
	states := map[sweep.ReplayState]int{}
	p := t.begin(work{unit: "replay files"})
	defer p.end()
	for i, file := range files {
		if t.ctx.Err() != nil {
			break
		}
		p.update(uint64(i), uint64(len(files)), fmt.Sprintf("%d still fail", states[sweep.StillFails]))

		r := runReport{File: file, Command: report.Command("run", file), Replayed: sweep.Replayed{State: unreadable}}
		recorded, err := replay.Load(file)
		if err == nil {
			r.Replayed = s.Replay(recorded, sim.Config{})
			err = replayError(&r.Replayed)
		} else {
			r.Why = err.Error()
		}

		failed = errors.Join(failed, err)
		states[r.State]++
		if c.JSON {
			t.encode(&r)
		} else {
			fmt.Fprintln(t.out, r.verdict())
		}
	}

	summary := fmt.Sprintf("%d replay files: %d still fail, %d fail differently, %d pass, %d diverged, %d unreadable",
		len(files), states[sweep.StillFails], states[sweep.FailsDifferently], states[sweep.Passes],
		states[sweep.Diverged], states[unreadable])
	if failed == nil {
		fmt.Fprintln(t.stderr, summary)
		return context.Cause(t.ctx)
	}
	status, _ := statusOf(failed)
	return errors.Join(exitWith(status, "%s", summary), context.Cause(t.ctx))
}
