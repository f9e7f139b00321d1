package apptest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// A nemesis decides where a run's faults begin. World.mu guards it.
type nemesis struct {
	planner    *planner // adds to pending; nil if the faults are given
	pending    []fault  // ordered by step
	steps      int
	active     int       // faults in progress
	quietSince time.Time // when the latest fault ended
	isCalm     bool

	leader     int
	isElecting bool // a leader change or an outage is in progress
	isFull     bool

	overtakes []*overtaking
	demand    map[string]demand // by key
}

// A point is a place in a process's work at which a fault can be injected.
type point struct {
	stage stage
	name  string // of the key or the store call
}

type stage uint8

const (
	beforeAcquire stage = iota + 1
	atGrant             // the service has granted the lock, and has not yet replied
	afterAcquire        // the grant has reached its caller
	beforeRelease
	beforeCall
	afterCall
)

func (at point) String() string {
	return fmt.Sprintf([...]string{
		beforeAcquire: "before it acquires %s",
		atGrant:       "as it is granted %s",
		afterAcquire:  "after it acquires %s",
		beforeRelease: "before it releases %s",
		beforeCall:    "before its call %s",
		afterCall:     "after its call %s",
	}[at.stage], quote(at.name))
}

// isInProgram reports whether the point is in the program's own work rather than in a request to the service.
func (at point) isInProgram() bool {
	return at.stage == afterAcquire || at.stage == beforeCall || at.stage == afterCall
}

// step counts that p has reached a point, and injects the first fault that is due and suits it. If that is a pause,
// step returns when the pause ends. w.mu must be held.
func (w *World) step(p *Process, at point) {
	if p.hasCrashed() {
		return
	}
	n := &w.nemesis
	step := n.steps
	n.steps++
	if n.planner != nil {
		if f, isDue := n.planner.draw(at, step); isDue {
			n.pending = append(n.pending, f)
		}
	}

	for i, f := range n.pending {
		if f.step > step {
			return
		}
		if (f.only == point{} || f.only == at) && n.suits(f.kind, p, at) {
			n.pending = slices.Delete(n.pending, i, i+1)
			f.step, f.only = step, at
			w.result.injected = append(w.result.injected, f)
			injection{w, p, at, rand.New(rand.NewPCG(f.details, 0))}.begin(f.kind)
			return
		}
	}
}

// suits reports whether a fault can begin at a point. Faults that would undo each other never overlap.
func (n *nemesis) suits(k kind, p *Process, at point) bool {
	switch k {
	case overtake:
		return at.isInProgram() && len(p.held) > 0
	case pause:
		return at.isInProgram()
	case crash:
		// After main has returned, only a step by one of its goroutines shows that the process is still at work.
		return p.restart != nil && (!p.hasReturned || at.stage != atGrant)
	case lostReply, slowReply:
		return !at.isInProgram() && p.link != nil && !p.hasLinkFault
	case partition:
		return !p.hasLinkFault
	case leaderChange, outage:
		return !n.isElecting
	case overload:
		return !n.isFull
	}
	panic(fmt.Sprint("apptest: unknown fault ", k))
}
