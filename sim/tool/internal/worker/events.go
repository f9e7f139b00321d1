package worker

import (
	"bytes"
	"encoding/binary"
	"math/bits"

	"ticketing/model/trace"
)

// An eventList holds events in a compact encoding. Package gob would take longer to send a run's events than the
// simulator takes to produce and check them.
type eventList struct {
	Count int
	// Numbers holds, for each event, a bit set of the numbers that differ from the previous event's, and then each
	// difference as a varint.
	Numbers []byte
	Texts   []byte // each event's Word, Data and Reason

	last eventNumbers
}

// eventNumbers holds an event's fields as integers. For a text, it holds the length.
type eventNumbers struct {
	values [40]int64
	next   int  // the index of the field that is copied next
	store  bool // copy from values to the event, instead of the reverse
}

// copyFields copies every field but the texts. Listing the fields once keeps the two directions in step.
func (n *eventNumbers) copyFields(e *trace.Event, word, data, reason *int) {
	n.next = 0
	copyNumbers(n, &e.Step)
	copyNumbers(n, &e.At, &e.Local, &e.Deadline, &e.Valid, &e.Timer, &e.Pause, &e.Jump)
	copyNumbers(n, &e.Kind)
	copyNumbers(n, &e.Client, &e.Node, &e.Key, &e.Owner.Client)
	copyNumbers(n, &e.Conn)
	copyNumbers(n, &e.Op)
	copyNumbers(n, &e.Frame)
	copyNumbers(n, &e.ID, &e.Owner.N, &e.Token, &e.Offset)
	copyNumbers(n, &e.Wait, &e.Lease)
	copyNumbers(n, &e.Size, word, data, reason)
	copyNumbers(n, &e.Incarnation, &e.Recovery, &e.Attempts)
	copyNumbers(n, &e.Outcome)
	copyNumbers(n, &e.Cause)
	copyNumbers(n, &e.Fault)
	copyFlags(n, &e.Promised, &e.Unfinished, &e.Released, &e.LeaderCheck, &e.WrongDigest, &e.HalfClose, &e.Buffered,
		&e.Assumed, &e.Partial, &e.Failed, &e.ToNode)
}

type integer interface {
	~int | ~int16 | ~int32 | ~int64 | ~uint8 | ~uint16 | ~uint32 | ~uint64
}

func copyNumbers[T integer](n *eventNumbers, fields ...*T) {
	for _, field := range fields {
		if n.store {
			*field = T(n.values[n.next])
		} else {
			n.values[n.next] = int64(*field)
		}
		n.next++
	}
}

// copyFlags copies the flags as the bits of one number.
func copyFlags(n *eventNumbers, flags ...*bool) {
	var set int64
	for i, flag := range flags {
		if *flag {
			set |= 1 << i
		}
	}
	if copyNumbers(n, &set); n.store {
		for i, flag := range flags {
			*flag = set>>i&1 == 1
		}
	}
}

func (l *eventList) add(e *trace.Event) {
	var n eventNumbers
	n.copyFields(e, new(len(e.Word)), new(len(e.Data)), new(len(e.Reason)))

	start, changed := len(l.Numbers), uint64(0)
	l.Numbers = binary.LittleEndian.AppendUint64(l.Numbers, 0)
	for i, v := range n.values[:n.next] {
		if v != l.last.values[i] {
			changed |= 1 << i
			l.Numbers = binary.AppendVarint(l.Numbers, v-l.last.values[i])
		}
	}
	binary.LittleEndian.PutUint64(l.Numbers[start:], changed)
	l.Texts = append(append(append(l.Texts, e.Word...), e.Data...), e.Reason...)
	l.last = n
	l.Count++
}

// all yields the events in order. Each is valid only until the next.
func (l *eventList) all(yield func(int, *trace.Event) bool) {
	var e trace.Event
	n := eventNumbers{store: true}
	numbers, texts := l.Numbers, bytes.NewBuffer(l.Texts)
	for i := range l.Count {
		changed := binary.LittleEndian.Uint64(numbers)
		for numbers = numbers[8:]; changed != 0; changed &= changed - 1 {
			difference, size := binary.Varint(numbers)
			n.values[bits.TrailingZeros64(changed)] += difference
			numbers = numbers[size:]
		}

		var word, data, reason int
		n.copyFields(&e, &word, &data, &reason)
		e.Word, e.Data, e.Reason = texts.Next(word), texts.Next(data), string(texts.Next(reason))
		if !yield(i, &e) {
			return
		}
	}
}
