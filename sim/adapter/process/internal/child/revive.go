package child

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"ticketing/sim/adapter/host"
)

// This file restarts processes that are killed from outside, for example by the kernel's OOM killer. That is not the
// client's fault and should not affect the run. The program is deterministic, so we can restore its state by replaying
// its inputs in a new process. If the new process dies at the same point, the program itself is to blame,
// unless the kernel has run out of memory meanwhile.

const (
	// deathsMax is how many times a process may be killed between two of its messages before the simulator gives up.
	deathsMax = 3
	// journalMax limits the journal to about 100 MB. A typical run has a few thousand exchanges.
	journalMax = 1 << 20
)

// An exchange is an entry in a process's journal. Exactly one field is set.
type exchange struct {
	stdin    string   // text written to the process's stdin
	sent     *message // to the process
	received *message // from the process
}

// errDiverged indicates that a restarted process behaved differently from the original.
var errDiverged = errors.New("the process is not deterministic")

// remember appends e to the journal unless the journal is full.
func (p *Process) remember(e exchange) {
	if len(p.journal) < journalMax {
		p.journal = append(p.journal, e)
	}
}

// clone returns a deep copy of m.
func (m message) clone() *message {
	m.data = bytes.Clone(m.data)
	return &m
}

func (p *Process) writeStdin(text string) error {
	p.remember(exchange{stdin: text})
	return p.link.writeStdin(text)
}

func (p *Process) send(m message) {
	p.remember(exchange{sent: m.clone()})
	p.link.send(m)
}

// receive returns the process's next message. cpuMax is the step's CPU time limit. If an external signal killed the
// process, receive restarts it and returns the new process's message.
func (p *Process) receive(cpuMax time.Duration) (message, error) {
	m, err := p.link.receive()
	if isSignaled(err) {
		m, err = p.revive(err, cpuMax)
	}
	if isSignaled(err) && oomKills() != p.oomKills {
		err = &Error{Kind: host.Memory, Detail: err.Error()}
	}
	if err == nil {
		p.remember(exchange{received: m.clone()})
	}
	return m, err
}

// revive restarts a killed process and returns the new process's next message. death is the original exit error.
func (p *Process) revive(death error, cpuMax time.Duration) (message, error) {
	if len(p.journal) == journalMax {
		return message{}, &Error{Kind: host.Killed, Detail: fmt.Sprintf("%v, in a run too long to replay", death)}
	}

	printed := p.console
	samePoint := true // every replacement so far died after replaying the whole journal
	for range deathsMax - 1 {
		err := p.catchUp()
		samePoint = samePoint && err == nil
		if err == nil {
			p.link.limit(cpuMax)
			var m message
			if m, err = p.link.receive(); !isSignaled(err) {
				return m, err
			}
		}
		if err := host.Explain(err); host.Reached(err) {
			return message{}, err
		}
		if !isSignaled(err) { // the replacement diverged, so report the original failure
			p.console = printed
			return message{}, death
		}
	}
	if samePoint {
		return message{}, death
	}
	return message{}, &Error{Kind: host.Killed, Detail: fmt.Sprintf("%v, %d times in a row", death, deathsMax)}
}

// catchUp starts a new process and replays the journal to it.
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

// receiveAgain checks that the restarted process sends the same message as the original. It does not act on the
// message, whose effects were already applied.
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
	case m.kind == kindIdle: // end of a step; discard its output, which was already delivered
		p.console.takeLines(false)
		p.console.takeStderr()
	}
	return nil
}

// isSignaled reports whether err describes an exit that an external signal may have caused.
func isSignaled(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.signaled
}

// oomKills returns the number of processes that the kernel has killed for lack of memory, or "" if it does not say.
func oomKills() string {
	text, _ := os.ReadFile("/proc/vmstat")
	_, rest, _ := strings.Cut(string(text), "\noom_kill ")
	count, _, _ := strings.Cut(rest, "\n")
	return count
}
