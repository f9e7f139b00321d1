package child

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"ticketing/sim/adapter/host"
)

// The channels connected to a process. The simulator reads from the channels listed before stdin.
const (
	control = iota
	stdout
	stderr
	stdin
	channels
)

// descriptorsMin is the lowest limit on open files under which a process is started. It has room for the preload
// library's 400 sockets, and for the runtime's own files, whose errors we cannot see.
const descriptorsMin = 1024

// A link holds the operating system resources behind a [Process].
type link struct {
	cmd      *exec.Cmd
	stop     func()                // kills the process group; nil if the group is not running
	ends     [channels]unix.PollFd // our end of each channel; -1 if closed
	console  *console
	ctx      context.Context // see Config.Interrupt
	watchdog watchdog
	buffer   [headerSize + dataMax]byte
	packet   [headerSize + dataMax]byte // the latest message in either direction
}

func openLink(config *Config, console *console) (*link, error) {
	l := &link{console: console, ctx: cmp.Or(config.Interrupt, context.Background())}
	for i := range l.ends {
		l.ends[i] = unix.PollFd{Fd: -1, Events: unix.POLLIN}
	}
	if err := l.start(config); err != nil {
		l.close()
		return nil, err
	}
	return l, nil
}

func (l *link) start(config *Config) (err error) {
	if len(config.Argv) == 0 {
		return errors.New("the command is empty")
	}
	if limit := limitOf(unix.RLIMIT_NOFILE).Max; limit < descriptorsMin {
		return fmt.Errorf("%w: a driver needs %d, and the limit is %d", host.Descriptors, descriptorsMin, limit)
	}
	var theirs [channels]*os.File
	for i := range theirs {
		if theirs[i], err = l.openChannel(i); err != nil {
			return err
		}
		defer theirs[i].Close()
	}
	var in, out unix.Stat_t
	if err := errors.Join(unix.Fstat(l.fd(stdin), &in), unix.Fstat(l.fd(stdout), &out)); err != nil {
		return err
	}

	l.cmd = exec.Command(config.Argv[0], config.Argv[1:]...)
	l.cmd.Stdin, l.cmd.Stdout, l.cmd.Stderr = theirs[stdin], theirs[stdout], theirs[stderr]
	l.cmd.ExtraFiles = []*os.File{hostFD - 3: theirs[control]}
	l.cmd.Env = append(os.Environ(),
		"LD_PRELOAD="+strings.TrimSpace(config.Library+" "+os.Getenv("LD_PRELOAD")),
		// Use fixed widths, because the size of the environment affects the child's memory addresses.
		fmt.Sprintf("TICKETSIM_PRELOAD=%016x %016x %016x %-5t", config.Seed, in.Ino, out.Ino, config.Used != nil))
	unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) // see reap
	withFixedAddresses(func() { l.stop, err = launch(l.cmd) })
	return err
}

// limitOf returns this process's limit on a resource, which its children inherit.
func limitOf(resource int) unix.Rlimit {
	limit := unix.Rlimit{Cur: unix.RLIM_INFINITY, Max: unix.RLIM_INFINITY}
	unix.Getrlimit(resource, &limit)
	return limit
}

// withFixedAddresses runs the given function with address space randomization disabled for any process it starts.
// Random addresses would make a program nondeterministic if it hashes or sorts pointers. Errors are ignored, because
// some containers forbid this setting and most programs do not need it.
func withFixedAddresses(start func()) {
	const query, addrNoRandomize = 0xffffffff, 0x40000
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if old, _, errno := unix.RawSyscall(unix.SYS_PERSONALITY, query, 0, 0); errno == 0 {
		unix.RawSyscall(unix.SYS_PERSONALITY, old|addrNoRandomize, 0, 0)
		defer unix.RawSyscall(unix.SYS_PERSONALITY, old, 0, 0)
	}
	start()
}

// openChannel creates a channel and returns the child's end. Our end is non-blocking.
func (l *link) openChannel(channel int) (theirs *os.File, err error) {
	var fds [2]int
	if channel == control {
		fds, err = unix.Socketpair(unix.AF_UNIX, unix.SOCK_SEQPACKET|unix.SOCK_CLOEXEC, 0)
	} else {
		err = unix.Pipe2(fds[:], unix.O_CLOEXEC)
	}
	if err != nil {
		return nil, fmt.Errorf("creating a pipe: %w", err)
	}
	if channel == stdin {
		fds[0], fds[1] = fds[1], fds[0]
	}
	l.ends[channel].Fd = int32(fds[0])
	return os.NewFile(uintptr(fds[1]), "pipe"), unix.SetNonblock(fds[0], true)
}

func (l *link) fd(channel int) int { return int(l.ends[channel].Fd) }

func (l *link) closeChannel(channel int) {
	if l.fd(channel) >= 0 {
		unix.Close(l.fd(channel))
		l.ends[channel].Fd = -1
	}
}

// limit sets the CPU time limit for a new step.
func (l *link) limit(cpu time.Duration) {
	l.watchdog = newWatchdog(l.cmd.Process.Pid, l.cmd.SysProcAttr.Pgid, cpu)
}

// send sends a message to the waiting process. If the process has exited, the next receive reports the error.
func (l *link) send(m message) { unix.Write(l.fd(control), m.append(l.packet[:0])) }

func (l *link) writeStdin(text string) error {
	n, err := unix.Write(l.fd(stdin), []byte(text))
	if err == unix.EPIPE { // the next receive reports whether the process exited
		return nil
	}
	if n < len(text) {
		return &Error{Kind: ErrBlocked, Detail: "it is not reading stdin"}
	}
	return nil
}

// receive returns the next message, which is valid until the next send or receive. On return, the console contains
// everything the process printed before sending the message.
func (l *link) receive() (message, error) {
	for l.ctx.Err() == nil {
		// Poll checks the control channel first, so if it sees a message, it also sees any output that preceded it.
		_, err := unix.Poll(l.ends[:stdin], int(watchInterval.Milliseconds()))
		if err == unix.EINTR {
			continue
		}
		if err != nil {
			return message{}, os.NewSyscallError("poll", err)
		}
		// Always drain both pipes, so that exceeding the limit on one does not lose the other's output.
		if err := cmp.Or(l.drain(stdout, l.console.addStdout), l.drain(stderr, l.console.addStderr)); err != nil {
			return message{}, err
		}

		if l.ends[control].Revents != 0 {
			if n, _ := unix.Read(l.fd(control), l.packet[:]); n > 0 {
				l.watchdog.progress()
				m := parseMessage(l.packet[:n])
				if m.kind == kindExhausted {
					return m, host.Explain(fmt.Errorf("the driver cannot get %s: %w", m.data, syscall.Errno(m.value)))
				}
				return m, nil
			}
			l.closeChannel(control)
		}
		if l.watchdog.exited || l.fd(control) < 0 && l.fd(stdout) < 0 {
			l.close()
			return message{}, exitError(l.cmd.ProcessState)
		}
		if err := l.watchdog.check(); err != nil {
			return message{}, err
		}
	}
	return message{}, host.Interrupted
}

// faultSignals lists the signals that indicate a crash. Any other signal comes from kill or from a resource limit.
var faultSignals = []syscall.Signal{unix.SIGSEGV, unix.SIGBUS, unix.SIGILL, unix.SIGFPE, unix.SIGTRAP, unix.SIGABRT,
	unix.SIGSYS, unix.SIGPIPE}

// exitError describes how a command ended.
func exitError(state *os.ProcessState) *Error {
	const base = 128 // shells, and runtimes that catch a signal, exit with 128 plus the signal number
	status := state.Sys().(syscall.WaitStatus)
	signal := syscall.Signal(status.ExitStatus() - base)
	if status.Signaled() {
		signal = status.Signal()
	}

	e := &Error{Kind: ErrExited, Detail: state.String()}
	cpuSeconds := uint64((state.UserTime() + state.SystemTime()).Round(time.Second).Seconds())
	switch {
	case signal == unix.SIGXFSZ && limitOf(unix.RLIMIT_FSIZE).Cur != unix.RLIM_INFINITY:
		e.Kind = host.FileSize
	case (signal == unix.SIGXCPU || signal == unix.SIGKILL) && cpuSeconds >= limitOf(unix.RLIMIT_CPU).Cur:
		e.Kind = host.CPUTime
	default:
		e.signaled = unix.SignalName(signal) != "" && !slices.Contains(faultSignals, signal)
	}
	return e
}

// drain passes a pipe's contents to add if the latest poll found the pipe readable.
func (l *link) drain(channel int, add func([]byte) error) error {
	for more := l.ends[channel].Revents != 0; more; {
		n, err := unix.Read(l.fd(channel), l.buffer[:])
		if err == unix.EAGAIN {
			break
		}
		if n <= 0 {
			l.closeChannel(channel)
			break
		}
		if err := add(l.buffer[:n]); err != nil {
			return err
		}
		more = n == len(l.buffer)
	}
	return nil
}

func (l *link) close() {
	if l.stop != nil {
		l.stop()
		l.stop = nil
		l.cmd.Wait()
		reap(l.cmd.SysProcAttr.Pgid)
	}
	for channel := range l.ends {
		l.closeChannel(channel)
	}
}

// reap waits for the remaining members of a killed process group. As a subreaper, we inherit these processes when their
// parents die. In a container with no init process, skipping this cleanup would leave a zombie after every run.
func reap(group int) {
	for {
		if _, err := unix.Wait4(-group, nil, 0, nil); err != nil && err != unix.EINTR {
			return
		}
	}
}
