package child

import (
	"bytes"
	"errors"
	"fmt"
	"time"
)

// A signal from outside, such as the one with which the kernel frees memory, says nothing about a client. Nor need it
// disturb a run, because a process is deterministic: a new one that is told all that the old one was told arrives at
// the same state. If that one ends at the same point too, the program has brought the signal on itself.

const (
	// deathsMax is how often a signal may end a process between two of its messages.
	deathsMax = 3
	// journalMax bounds the exchanges that are kept, at about 100 MB. A usual run has some thousands.
	journalMax = 1 << 20
)

// An exchange is an entry in the journal of a process. Exactly one field is set.
type exchange struct {
	stdin    string   // what was written to the process
	sent     *message // to the process
	received *message // from the process
}

// errDiverged means that a new process has not done what its predecessor did.
var errDiverged = errors.New("the process is not deterministic")

// remember adds e to the journal, unless that is full.
func (p *Process) remember(e exchange) {
	if len(p.journal) < journalMax {
		p.journal = append(p.journal, e)
	}
}

// kept returns a copy of m that shares no memory with it.
func (m message) kept() *message {
	m.data = bytes.Clone(m.data)
	return &m
}

func (p *Process) writeStdin(text string) error {
	p.remember(exchange{stdin: text})
	return p.link.writeStdin(text)
}

func (p *Process) send(m message) {
	p.remember(exchange{sent: m.kept()})
	p.link.send(m)
}

// receive returns the next message of the process, in a step that may use the given CPU time. If a signal from outside
// has ended the process, the message comes from a new one that has taken its place.
func (p *Process) receive(cpuMax time.Duration) (message, error) {
	m, err := p.link.receive()
	if isSignalled(err) {
		m, err = p.revive(err, cpuMax)
	}
	if err == nil {
		p.remember(exchange{received: m.kept()})
	}
	return m, err
}

// revive replaces a process that has ended with the error death, and returns the next message of the new one.
func (p *Process) revive(death error, cpuMax time.Duration) (message, error) {
	if len(p.journal) == journalMax {
		return message{}, &Error{Kind: ErrKilled, Detail: fmt.Sprintf("%v, in a run too long to repeat", death)}
	}

	printed := p.console
	samePoint := true // every process has ended after the whole journal
	for range deathsMax - 1 {
		err := p.catchUp()
		samePoint = samePoint && err == nil
		if err == nil {
			p.link.limit(cpuMax)
			var m message
			if m, err = p.link.receive(); !isSignalled(err) {
				return m, err
			}
		}
		if !isSignalled(err) { // The new process has gone another way, so it tells nothing about the old one.
			p.console = printed
			return message{}, death
		}
	}
	if samePoint {
		return message{}, death
	}
	return message{}, &Error{Kind: ErrKilled, Detail: fmt.Sprintf("%v, %d times in a row", death, deathsMax)}
}

// catchUp starts a new process and takes it through the journal.
func (p *Process) catchUp() error {
	p.link.close()
	p.console = console{}
	link, err := openLink(&p.config, &p.console)
	if err != nil {
		return err
	}
	p.link = link

	for _, e := range p.journal {
		switch {
		case e.sent != nil:
			link.send(*e.sent)
		case e.received != nil:
			err = p.receiveAgain(e.received)
		default:
			err = link.writeStdin(e.stdin)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// receiveAgain expects a message that the process before this one has sent. The run has already seen its effects.
func (p *Process) receiveAgain(want *message) error {
	p.link.limit(startCPUMax)
	m, err := p.link.receive()
	switch {
	case err != nil:
		return err
	case m.kind == kindHello && want.kind == kindHello:
		p.pid = int(m.value)
	case !bytes.Equal(m.append(nil), want.append(nil)):
		return errDiverged
	case m.kind == kindIdle: // A step has ended, and what it has printed was delivered at the time.
		p.console.takeLines(false)
		p.console.takeStderr()
	}
	return nil
}

// isSignalled reports whether err is the end of a process that a signal from outside may have caused.
func isSignalled(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.signalled
}
