package invariant

import "slices"

// IDs lists the invariants of a client: one for each basic rule of the protocol, in the order of rule.All, and then
// those that no single rule implies. An ID is also the Property of a violation. Callers must not modify the list.
var IDs = [...]string{
	"match", "no-fifo", "register-first", "values", "busy", "moved", "notice", "backoff", "fatal", "unmatched",
	"ends-sent", "no-resend", "not-sent", "cancel", "orphan", "lane", "close-proves-nothing",
	"committed", "holder", "returns", "determinate", "recovers",
}

// An id is an index into IDs.
type id uint8

const (
	match id = iota
	noFIFO
	registerFirst
	values
	busy
	moved
	notice
	backoff
	fatal
	unmatched
	endsSent
	noResend
	notSent
	cancel
	orphaned
	lane
	closeProvesNothing
	committed
	holder
	returns
	determinate
	recovers
)

func (i id) set() Set { return 1 << i }

// A Set is a set of invariants. Bit i stands for IDs[i].
type Set uint32

// Every is the set of all invariants.
const Every Set = 1<<len(IDs) - 1

// SetOf returns the set with the invariant of the given ID. It is empty if there is no such invariant.
func SetOf(id string) Set {
	if i := slices.Index(IDs[:], id); i >= 0 {
		return 1 << i
	}
	return 0
}

// A Score says what one run showed about each invariant.
type Score struct {
	Exercised    Set // the client was in a situation in which it could have broken the invariant
	Broken       Set // a subset of Exercised
	Unobservable Set // the client's traits rule out such situations
	Partial      Set // the client's design kept a part of the invariant from being checked; see [UncheckedPart]
}

// UncheckedPart names what is not checked if the invariant of the given ID is in [Score.Partial]. It returns "" for an
// invariant that never is.
func UncheckedPart(id string) string {
	switch id {
	case IDs[moved], IDs[notice]:
		return "following the hint"
	case IDs[backoff]:
		return "the next dial"
	}
	return ""
}
