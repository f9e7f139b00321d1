package child

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/internal/leak"
	"ticketing/sim/engine/choice"
)

// Limits on one step. Those on time count CPU time, so that the load of the machine does not matter.
const (
	startCPUMax = 10 * time.Second
	stepCPUMax  = 2 * time.Second
	messagesMax = 20_000 // thread switches and socket calls
	effectsMax  = 1000
)

var nextThread = choice.Label{Stream: choice.Schedule, Name: "process.thread"}

// Config describes a process.
type Config struct {
	Library string // from [Library]
	// Argv is the command and its arguments. It may be a script: the program that is simulated is the one that inherits
	// both stdin and stdout.
	Argv   []string
	Seed   uint64        // determines the program's random numbers
	Source choice.Source // picks the thread that runs next; if nil, threads take turns
	// Reserve is [adapter.Setup.Reserve]. If it is nil, the network must accept every write in full.
	Reserve func(conn trace.ConnID, size int) (accepted int, pause trace.Time)
	// Used, if not nil, gets the paths that the program opens for reading or examines, as it spells them. They include
	// folders only if Java looks for classes in them.
	Used func(path string)

	cpuMax time.Duration // replaces stepCPUMax in tests
}

// Output is what a process did in one step, even if that failed. The slices are valid until the next step, and the
// data of the effects for good.
type Output struct {
	Effects []adapter.Effect // dials, writes and closes, and reads during a preemption
	Lines   []string         // complete lines of stdout, without their ends
	Stderr  string           // all that it wrote there, at most 16 MiB
}

// A Process is a program in virtual time. It runs only during a call of its methods, which are not safe for concurrent
// use. Times count from its start; if they go back, its clock stands still. After an error, every step fails.
//
// If a signal from outside ends the program, it is started again and brought to the same state, unnoticed.
type Process struct {
	config   Config
	pid      int
	link     *link
	console  console
	journal  []exchange // all since its start; see revive.go
	conns    map[trace.ConnID]*conn
	sockets  leak.Sockets
	now      trace.Time       // the highest time of any step
	effects  []adapter.Effect // of this step
	deadline trace.Time
	err      error
}

// Start starts a process and runs it until it is idle, at time 0. Unless that fails, the caller must call Close.
// An error is an [*Error], or comes from the operating system.
func Start(config Config) (*Process, Output, error) {
	p := &Process{config: config, conns: map[trace.ConnID]*conn{}}
	var err error
	if p.link, err = openLink(&config, &p.console); err != nil {
		return nil, Output{}, err
	}

	p.err = p.serve(startCPUMax)
	out, err := p.endStep()
	if err != nil {
		return nil, out, err
	}
	return p, out, nil
}

// Step delivers a Tick or an input from the network, and runs the process until it is idle.
func (p *Process) Step(now trace.Time, in *adapter.Input) (Output, error) {
	if in.Kind == adapter.Tick {
		p.resume(now, message{kind: kindTick, span: in.Jump})
	} else {
		p.handleNetwork(now, in)
	}
	return p.endStep()
}

// Send writes line and a newline to stdin, and runs the process until it is idle.
func (p *Process) Send(now trace.Time, line string) (Output, error) {
	if p.err == nil {
		p.err = p.writeStdin(line + "\n")
	}
	p.resume(now, message{kind: kindTick})
	return p.endStep()
}

// Deadline returns the time at which the process needs a Tick, or [trace.Never].
func (p *Process) Deadline() trace.Time { return p.deadline }

// LeakedSockets returns a failure if the process leaves sockets behind, and otherwise nil; see [leak.Sockets.Check].
func (p *Process) LeakedSockets(calls, addrs int) *trace.Failure {
	return p.sockets.Check(p.now, calls, addrs)
}

// Pid returns the ID of the simulated process, which may be a descendant of the command.
func (p *Process) Pid() int { return p.pid }

// Close kills the process and its descendants. It may be called more than once, and returns nil.
func (p *Process) Close() error {
	p.link.close()
	p.deadline = trace.Never
	if p.err == nil {
		p.err = &Error{Kind: ErrExited, Detail: "it was closed"}
	}
	return nil
}

// resume runs the process from an event until it is idle.
func (p *Process) resume(now trace.Time, event message) {
	if p.err != nil {
		return
	}
	p.now = max(p.now, now)
	event.value = int64(now)
	p.send(event)
	p.err = p.serve(cmp.Or(p.config.cpuMax, stepCPUMax))
}

// serve handles the messages of the running process until it is idle.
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
		case kindUsed:
			p.config.Used(string(m.data))
		default:
			return fmt.Errorf("the process writes to descriptor %d, which belongs to the simulator", hostFD)
		}
		if len(p.effects) > effectsMax {
			return &Error{Kind: ErrFlood, Detail: fmt.Sprintf("over %d dials, writes and closes at once", effectsMax)}
		}
	}
	return &Error{Kind: ErrSpin, Detail: fmt.Sprintf("%d thread switches and socket calls at once", messagesMax)}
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

// endStep collects the output of a step, and kills the process if the step has failed.
func (p *Process) endStep() (Output, error) {
	out := Output{Effects: p.effects, Lines: p.console.takeLines(p.err != nil), Stderr: p.console.takeStderr()}
	p.effects = p.effects[:0]
	if p.err != nil {
		p.Close()
	}
	return out, p.err
}
