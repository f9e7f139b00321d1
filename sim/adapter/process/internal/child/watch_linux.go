package child

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

const (
	watchInterval = 250 * time.Millisecond
	asleepMax     = 8                     // samples in a row
	clockTick     = 10 * time.Millisecond // the unit of CPU time in procfs
)

// A watch finds out why a step does not end. Real time only decides when it looks: a process that is merely waiting for
// a CPU or a disk neither uses CPU time nor is asleep.
type watch struct {
	pid, group int
	cpuMax     time.Duration

	due         time.Time // of the next sample
	sampled     bool
	first, last time.Duration // CPU time of the group at those samples
	asleep      int           // samples in a row without a sign of life
	exited      bool          // the command has ended, though its descendants may keep the pipes open
}

func newWatch(pid, group int, cpuMax time.Duration) watch {
	return watch{pid: pid, group: group, cpuMax: cpuMax, due: time.Now().Add(watchInterval)}
}

// progress notes a sign of life.
func (w *watch) progress() { w.asleep = 0 }

// check takes a sample if one is due, and returns an error if the process spins or is blocked.
func (w *watch) check() error {
	if time.Now().Before(w.due) {
		return nil
	}
	w.due = time.Now().Add(watchInterval)
	w.exited = readStat(fmt.Sprintf("/proc/%d/stat", w.pid)).exited

	cpu, awake := sampleGroup(w.group)
	if !w.sampled {
		w.sampled, w.first = true, cpu
	}
	w.asleep++
	if awake || cpu > w.last+clockTick { // the housekeeping of an idle runtime adds a tick now and then
		w.progress()
	}
	w.last = cpu

	switch {
	case cpu-w.first > w.cpuMax:
		return &Error{Kind: ErrSpin, Detail: fmt.Sprintf("%v of CPU time without waiting", w.cpuMax)}
	case w.asleep >= asleepMax:
		return &Error{Kind: ErrBlocked}
	}
	return nil
}

// sampleGroup returns the CPU time of a process group, and whether any of its threads is awake.
func sampleGroup(group int) (cpu time.Duration, awake bool) {
	processes, _ := filepath.Glob("/proc/[0-9]*")
	for _, dir := range processes {
		s := readStat(dir + "/stat")
		if s.group != group {
			continue
		}
		cpu += s.cpu
		threads, _ := filepath.Glob(dir + "/task/*")
		for _, thread := range threads {
			awake = awake || readStat(thread+"/stat").awake
		}
	}
	return cpu, awake
}

// A stat describes a process or thread.
type stat struct {
	awake  bool // running, or held up by the machine or a debugger
	exited bool
	group  int
	cpu    time.Duration // includes the children that it has waited for
}

// readStat parses a file in the format of proc_pid_stat(5). The result is zero if the process is gone.
func readStat(path string) stat {
	const state, pgrp, utime, stime, cutime, cstime, threads = 0, 2, 11, 12, 13, 14, 17 // fields after the name
	text, _ := os.ReadFile(path)
	fields := strings.Fields(string(text[bytes.LastIndexByte(text, ')')+1:]))
	if len(fields) <= threads {
		return stat{}
	}
	number := func(field int) int {
		n, _ := strconv.Atoi(fields[field])
		return n
	}
	return stat{
		awake:  strings.Contains("RDt", fields[state]),
		exited: fields[state] == "Z" && number(threads) <= 1,
		group:  number(pgrp),
		cpu:    time.Duration(number(utime)+number(stime)+number(cutime)+number(cstime)) * clockTick,
	}
}
