package child

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"time"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/host"
	"ticketing/sim/adapter/internal/leak"
	"ticketing/sim/engine/choice"
)

// Per-step limits. The time limits measure CPU time, so they are independent of machine load.
const (
	startCPUMax = 10 * time.Second
	stepCPUMax  = 2 * time.Second
	messagesMax = 20_000 // thread switches and socket calls
	effectsMax  = 2000   // enough to close, dial and write to every socket
)

var nextThread = choice.Label{Stream: choice.Schedule, Name: "process.thread"}

// Config describes a process.
type Config struct {
	Library string // from [Library]
	// Argv is the command and its arguments. If the command is a script that starts several programs, only a program
	// that inherits both stdin and stdout is simulated.
	Argv   []string
	Seed   uint64        // determines the program's random numbers
	Source choice.Source // picks the thread that runs next; if nil, threads take turns
	// Reserve is [adapter.Setup.Reserve]. If it is nil, the network must accept every write in full.
	Reserve func(conn trace.ConnID, size int) (accepted int, pause trace.Time)
	// Used, if not nil, is called whenever the program opens a file for reading or calls stat on it. The path is passed
	// exactly as the program gave it. Directories are reported only for Java, which searches them for classes.
	Used func(path string)
	// Interrupt, if not nil, ends the current step with [host.Interrupted] once it is done.
	Interrupt context.Context

	cpuMax time.Duration // replaces stepCPUMax in tests
}

// Output describes what a process did in one step. It is filled in even if the step failed. The slices are valid until
// the next step, but each effect's Data remains valid indefinitely.
type Output struct {
	Effects []adapter.Effect // dials, writes and closes, plus any adapter.Read or adapter.Block
	Lines   []string         // complete stdout lines, without newlines
	Stderr  string           // everything written to stderr, up to 16 MiB
}

// A Process is a program running in virtual time. It runs only during method calls and is not safe for concurrent use.
// After an error, all further steps fail.
//
// Times are relative to the start of the process. Its clock never goes backward, even if the caller passes an earlier
// time.
//
// If an external signal kills the program, it is transparently restarted and restored to the same state.
type Process struct {
	config   Config
	pid      int
	link     *link
	console  console
	journal  []exchange // every exchange since the process started; see revive.go
	oomKills string     // the kernel's count when the process started
	conns    map[trace.ConnID]*conn
	sockets  leak.Sockets
	now      trace.Time       // the latest time seen in any step
	effects  []adapter.Effect // effects of the current step
	deadline trace.Time
	err      error
}

// Start starts a process at time 0 and runs it until it is idle. On success, the caller must call Close. Any error is
// an [*Error], a [*FullError], a [host.Limit] or an operating system error.
func Start(config Config) (*Process, Output, error) {
	p := &Process{config: config, conns: map[trace.ConnID]*conn{}, oomKills: oomKills()}
	var err error
	if p.link, err = openLink(&config, &p.console); err != nil {
		return nil, Output{}, host.Explain(err)
	}

	p.err = p.serve(startCPUMax)
	out, err := p.endStep()
	if err != nil {
		return nil, out, err
	}
	return p, out, nil
}

// Step delivers a Tick or a network input and runs the process until it is idle.
func (p *Process) Step(now trace.Time, in *adapter.Input) (Output, error) {
	if in.Kind == adapter.Tick {
		p.resume(now, message{kind: kindTick, span: in.Jump})
	} else {
		p.handleNetwork(now, in)
	}
	return p.endStep()
}

// Send writes line and a newline to stdin and runs the process until it is idle.
func (p *Process) Send(now trace.Time, line string) (Output, error) {
	if p.err == nil {
		p.err = p.writeStdin(line + "\n")
	}
	p.resume(now, message{kind: kindTick})
	return p.endStep()
}

// Deadline returns the time at which the process needs a Tick, or [trace.Never].
func (p *Process) Deadline() trace.Time { return p.deadline }

// LeakedSockets returns a failure if the process is leaking sockets, or nil otherwise; see [leak.Sockets.Check].
func (p *Process) LeakedSockets(calls, addrs int) *trace.Failure {
	return p.sockets.Check(p.now, calls, addrs)
}

// Pid returns the ID of the simulated process, which may be a descendant of the command.
func (p *Process) Pid() int { return p.pid }

// Close kills the process and its descendants. It is idempotent and always returns nil.
func (p *Process) Close() error {
	p.link.close()
	p.deadline = trace.Never
	if p.err == nil {
		p.err = &Error{Kind: ErrExited, Detail: "it was closed"}
	}
	return nil
}

// resume delivers an event and runs the process until it is idle.
func (p *Process) resume(now trace.Time, event message) {
	if p.err != nil {
		return
	}
	p.now = max(p.now, now)
	event.value = int64(now)
	p.send(event)
	p.err = p.serve(cmp.Or(p.config.cpuMax, stepCPUMax))
}

// serve handles messages from the running process until it is idle.
func (p *Process) serve(cpuMax time.Duration) error {
	p.link.limit(cpuMax)
	for range messagesMax {
		m, err := p.receive(cpuMax)
		if err != nil {
			return err
		}

		switch m.kind {
		case kindHello:
			p.pid = int(m.value)
		case kindIdle:
			p.deadline = trace.Time(m.value)
			if m.value == math.MaxInt64 {
				p.deadline = trace.Never
			}
			return nil
		case kindChoose:
			p.answer(p.chooseThread(int(m.value)), 0)
		case kindDial:
			p.dial(m.conn, string(m.data))
		case kindSend:
			p.answer(p.write(m.conn, m.data))
		case kindClose:
			p.closeConn(m.conn, m.value == shutSending)
			if m.value == socketClosed {
				p.closeSocket(m.conn)
			}
		case kindRead:
			p.noteRead(m.conn)
		case kindBlock:
			p.effects = append(p.effects, adapter.Effect{Kind: adapter.Block, Conn: m.conn})
		case kindFull:
			return &FullError{What: string(m.data), Max: int(m.value)}
		case kindUsed:
			p.config.Used(string(m.data))
		default:
			return fmt.Errorf("the process wrote to descriptor %d, which is reserved for the simulator", hostFD)
		}
		if len(p.effects) > effectsMax {
			return &Error{Kind: ErrFlood, Detail: fmt.Sprintf("over %d network operations in one step", effectsMax)}
		}
	}
	return &Error{Kind: ErrSpin, Detail: fmt.Sprintf("%d thread switches and socket calls in one step", messagesMax)}
}

func (p *Process) answer(n int, pause trace.Time) {
	p.send(message{kind: kindAnswer, value: int64(n), span: pause})
}

func (p *Process) chooseThread(n int) int {
	if p.config.Source == nil {
		return 0
	}
	return p.config.Source.Choose(nextThread, n)
}

// endStep collects a step's output and kills the process if the step failed.
func (p *Process) endStep() (Output, error) {
	out := Output{Effects: p.effects, Lines: p.console.takeLines(p.err != nil), Stderr: p.console.takeStderr()}
	p.effects = p.effects[:0]
	if p.err != nil {
		p.Close()
	}
	return out, p.err
}
