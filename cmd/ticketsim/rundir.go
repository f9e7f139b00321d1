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

// notRead is the state of a file that is no case.
const notRead sweep.ReplayState = "not read"

// runDirectory runs every case in a directory and below it, and prints what became of it.
func (c *runCmd) runDirectory(t *tool) error {
	var files []string
	err := filepath.WalkDir(c.World, func(file string, _ fs.DirEntry, err error) error {
		if filepath.Ext(file) == ".replay" {
			files = append(files, file)
		}
		return err
	})
	if err != nil {
		return err
	}
	if len(files) == 0 {
		return exitWith(statusUndecided, "%s has no files *.replay", c.World)
	}
	s := sweep.NewSession(t.newRunner)
	var failed error
	states := map[sweep.ReplayState]int{}
	p := t.begin(work{unit: "cases"})
	defer p.end()
	for i, file := range files {
		if t.ctx.Err() != nil {
			break
		}
		p.update(uint64(i), uint64(len(files)), fmt.Sprintf("%d still fail", states[sweep.StillFails]))
		r := runReport{File: file, Command: report.Command("run", file), Replayed: sweep.Replayed{State: notRead}}
		world, err := replay.Load(file)
		if err == nil {
			r.Replayed = s.Replay(world, sim.Config{})
			err = stateError(&r.Replayed)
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
	summary := fmt.Sprintf("of %d cases %d still fail, %d fail otherwise, %d pass, %d diverged, %d cannot be read",
		len(files), states[sweep.StillFails], states[sweep.FailsOtherwise], states[sweep.Passes],
		states[sweep.Diverged], states[notRead])
	if failed == nil {
		fmt.Fprintln(t.stderr, summary)
		return context.Cause(t.ctx)
	}
	status, _ := statusOf(failed)
	return errors.Join(exitWith(status, "%s", summary), context.Cause(t.ctx))
}
