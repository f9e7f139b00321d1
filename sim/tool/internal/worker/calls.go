package worker

import (
	"ticketing/sim"
	"ticketing/sim/engine/choice"
)

// A long run makes a million calls to its source and its Event callback. A message for each would cost twenty times as
// much as the run, so the worker sends them in bulk.

// calls holds the arguments of a run's consecutive calls, for the parent to repeat. The order between a draw and an
// event is not kept.
type calls struct {
	Before callCounts // the run's earlier calls
	Draws  packed[draw]
	Events eventList
}

type callCounts struct{ Draws, Events int }

// repeat makes the calls on config, except for those that made already counts.
func (c *calls) repeat(config *sim.Config, made *callCounts) {
	for i, d := range c.Draws.unpack() {
		if c.Before.Draws+i == made.Draws {
			made.Draws++
			config.Source.Choose(d.Label, d.N)
		}
	}
	for i, e := range c.Events.all {
		if c.Before.Events+i == made.Events {
			made.Events++
			config.Event(e)
		}
	}
}

// reset empties c for the calls that follow.
func (c *calls) reset() {
	c.Before.Draws += len(c.Draws.Indexes)
	c.Before.Events += c.Events.Count
	clear(c.Draws.indexOf)
	c.Draws.Values, c.Draws.Indexes = c.Draws.Values[:0], c.Draws.Indexes[:0]
	c.Events = eventList{Numbers: c.Events.Numbers[:0], Texts: c.Events.Texts[:0]}
}

// callsMax is the number of draws, or of events, at which a worker sends its calls.
const callsMax = 1 << 12

// A draw holds the arguments of a call to choice.Source.Choose. The result is not included, because the parent's source
// is identical to the worker's and returns the same value.
type draw struct {
	Label choice.Label
	N     int
}

// A packed is a list that holds each distinct value once. A run has only a few hundred distinct draws.
type packed[T comparable] struct {
	Values  []T
	Indexes []int // into Values
	indexOf map[T]int
}

func (p *packed[T]) add(v T) {
	i, ok := p.indexOf[v]
	if !ok {
		if p.indexOf == nil {
			p.indexOf = map[T]int{}
		}
		i = len(p.Values)
		p.Values, p.indexOf[v] = append(p.Values, v), i
	}
	p.Indexes = append(p.Indexes, i)
}

func (p *packed[T]) unpack() []T {
	list := make([]T, len(p.Indexes))
	for i, index := range p.Indexes {
		list[i] = p.Values[index]
	}
	return list
}
