package child

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const (
	watchInterval = 250 * time.Millisecond
	asleepMax     = 8                     // consecutive idle samples before a process counts as blocked
	clockTick     = 10 * time.Millisecond // the unit of CPU time in procfs
)

// A watchdog detects a step that never finishes because the process is spinning or blocked.
//
// It periodically samples the process's CPU time and thread states instead of using a timeout, so a slow machine causes
// no false alarms. A process that is waiting for a CPU or disk counts as neither spinning nor blocked.
type watchdog struct {
	pid, group int
	cpuMax     time.Duration

	due         time.Time // when the next sample is due
	sampled     bool
	first, last time.Duration // the group's CPU time at the first and latest samples
	asleep      int           // consecutive samples with no activity
	exited      bool          // the command exited, though its descendants may keep the pipes open
}

func newWatchdog(pid, group int, cpuMax time.Duration) watchdog {
	return watchdog{pid: pid, group: group, cpuMax: cpuMax, due: time.Now().Add(watchInterval)}
}

// progress records that the process is still active.
func (w *watchdog) progress() { w.asleep = 0 }

// check takes a sample if one is due and returns an error if the process is spinning or blocked.
func (w *watchdog) check() error {
	if time.Now().Before(w.due) {
		return nil
	}
	w.due = time.Now().Add(watchInterval)
	w.exited = readStat(fmt.Sprintf("/proc/%d/stat", w.pid)).exited

	cpu, threads := sampleGroup(w.group)
	awake := slices.ContainsFunc(threads, func(dir string) bool { return readStat(dir + "/stat").awake })
	if slices.ContainsFunc(threads, func(dir string) bool { return readStat(dir + "/stat").stopped }) {
		_ = syscall.Kill(-w.group, syscall.SIGCONT) // resume a process that an external signal stopped
	}
	if !w.sampled {
		w.sampled, w.first = true, cpu
	}
	w.asleep++
	if awake || cpu > w.last+clockTick { // allow one tick for an idle runtime's housekeeping
		w.progress()
	}
	w.last = cpu

	switch {
	case cpu-w.first > w.cpuMax:
		return &Error{Kind: ErrSpin, Detail: fmt.Sprintf("%v of CPU time without waiting", w.cpuMax)}
	case w.asleep >= asleepMax:
		return w.explainBlock()
	}
	return nil
}

// explainBlock uses procfs to describe why a process group is blocked. It inspects every process in the group, because
// a child of the shell may be running without the preload library.
func (w *watchdog) explainBlock() error {
	var waits []string
	_, threads := sampleGroup(w.group)
	for _, dir := range threads {
		name, wait, maps := readText(dir+"/comm"), readText(dir+"/wchan"), readText(dir+"/maps")
		if maps != "" && !strings.Contains(maps, libraryName) { // A zombie has no maps.
			return &Error{Kind: ErrNoPreload, Detail: name + " has not loaded it"}
		}
		if !strings.Contains(wait, "futex") { // futex waiters are just waiting to be scheduled
			waits = append(waits, name+" is in "+wait)
		}
	}
	return &Error{Kind: ErrBlocked, Detail: strings.Join(waits, ", ")}
}

// sampleGroup returns a process group's total CPU time and the procfs directories of its threads. It skips the group
// leader, which is the guard process started by launch.
func sampleGroup(group int) (cpu time.Duration, threads []string) {
	processes, _ := filepath.Glob("/proc/[0-9]*")
	for _, dir := range processes {
		if s := readStat(dir + "/stat"); s.group == group && filepath.Base(dir) != strconv.Itoa(group) {
			cpu += s.cpu
			tasks, _ := filepath.Glob(dir + "/task/*")
			threads = append(threads, tasks...)
		}
	}
	return cpu, threads
}

// readText returns a file's contents with surrounding white space trimmed, or "" if the file cannot be read.
func readText(path string) string {
	text, _ := os.ReadFile(path)
	return strings.TrimSpace(string(text))
}

// A stat describes a process or thread.
type stat struct {
	awake   bool // runnable, waiting for I/O, or stopped by a debugger
	stopped bool // stopped by a signal such as SIGSTOP
	exited  bool
	group   int
	cpu     time.Duration // includes the CPU time of reaped children
}

// readStat parses a proc_pid_stat(5) file. It returns the zero value if the process no longer exists.
func readStat(path string) stat {
	const state, pgrp, utime, stime, cutime, cstime, threads = 0, 2, 11, 12, 13, 14, 17 // field indexes after comm
	text := readText(path)
	fields := strings.Fields(text[strings.LastIndexByte(text, ')')+1:])
	if len(fields) <= threads {
		return stat{}
	}
	number := func(field int) int {
		n, _ := strconv.Atoi(fields[field])
		return n
	}
	return stat{
		awake:   strings.Contains("RDt", fields[state]),
		stopped: fields[state] == "T",
		exited:  fields[state] == "Z" && number(threads) <= 1,
		group:   number(pgrp),
		cpu:     time.Duration(number(utime)+number(stime)+number(cutime)+number(cstime)) * clockTick,
	}
}
