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

	cpu, threads := sampleGroup(w.group)
	awake := slices.ContainsFunc(threads, func(dir string) bool { return readStat(dir + "/stat").awake })
	if slices.ContainsFunc(threads, func(dir string) bool { return readStat(dir + "/stat").stopped }) {
		_ = syscall.Kill(-w.group, syscall.SIGCONT) // A signal from outside is no reason to give up on a step.
	}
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
		return w.explainBlock()
	}
	return nil
}

// explainBlock says what the kernel knows about a group that is asleep. It looks at all of the group, because a shell
// that has loaded the library may have started a program that has not.
func (w *watch) explainBlock() error {
	var waits []string
	_, threads := sampleGroup(w.group)
	for _, dir := range threads {
		name, wait, maps := readText(dir+"/comm"), readText(dir+"/wchan"), readText(dir+"/maps")
		if maps != "" && !strings.Contains(maps, libraryName) { // A zombie has no maps.
			return &Error{Kind: ErrNoPreload, Detail: name + " has not loaded it"}
		}
		if !strings.Contains(wait, "futex") { // That is where threads wait for their turn.
			waits = append(waits, name+" is in "+wait)
		}
	}
	return &Error{Kind: ErrBlocked, Detail: strings.Join(waits, ", ")}
}

// sampleGroup returns the CPU time of a process group and the directories of its threads in procfs. It leaves out the
// leader, which is the guard of [Launch].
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

// readText returns the contents of a file without surrounding space, or "" if it cannot be read.
func readText(path string) string {
	text, _ := os.ReadFile(path)
	return strings.TrimSpace(string(text))
}

// A stat describes a process or thread.
type stat struct {
	awake   bool // running, or held up by the machine or a debugger
	stopped bool // by a signal such as SIGSTOP
	exited  bool
	group   int
	cpu     time.Duration // includes the children that it has waited for
}

// readStat parses a file in the format of proc_pid_stat(5). The result is zero if the process is gone.
func readStat(path string) stat {
	const state, pgrp, utime, stime, cutime, cstime, threads = 0, 2, 11, 12, 13, 14, 17 // fields after the name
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
