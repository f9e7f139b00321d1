package demux

// chain is a pair of doubly linked lists, one for releases and one for acquires. The elements are slots, which are
// indexes into a slab. Each slot is in at most one list, and slot 0 means none.
//
// We avoid container/list because it allocates every element. With container/list, BenchmarkAcquireRelease takes 17% to
// 34% longer and BenchmarkCopyFrom takes four times as long.
type chain struct {
	links []neighbors // indexed by slot
	ends  [numSides]ends
}

// neighbors holds a slot's list links.
type neighbors struct {
	prev int32 `state:"derived: next"`
	next int32
}

// ends holds the first slot, the last slot and the length of one list.
type ends struct {
	head int32
	tail int32 `state:"derived: head"`
	n    int32
}

func (c *chain) head(s side) int32     { return c.ends[s].head }
func (c *chain) len(s side) int        { return int(c.ends[s].n) }
func (c *chain) next(slot int32) int32 { return c.links[slot].next }
func (c *chain) prev(slot int32) int32 { return c.links[slot].prev }

// push appends slot to the list for side s.
func (c *chain) push(s side, slot int32) {
	for int(slot) >= len(c.links) {
		c.links = append(c.links, neighbors{})
	}

	e := &c.ends[s]
	c.links[slot] = neighbors{prev: e.tail}
	if e.tail == 0 {
		e.head = slot
	} else {
		c.links[e.tail].next = slot
	}
	e.tail = slot
	e.n++
}

// remove unlinks slot, which must be in the list for side s.
func (c *chain) remove(s side, slot int32) {
	e := &c.ends[s]
	at := c.links[slot]
	if at.prev == 0 {
		e.head = at.next
	} else {
		c.links[at.prev].next = at.next
	}
	if at.next == 0 {
		e.tail = at.prev
	} else {
		c.links[at.next].prev = at.prev
	}
	e.n--
}

func (c *chain) copyFrom(src *chain) {
	c.links = append(c.links[:0], src.links...)
	c.ends = src.ends
}

// slots yields every slot in order, releases first and then acquires. The loop body may remove only the current slot.
func (c *chain) slots(yield func(slot int32) bool) {
	for s := range numSides {
		for slot := c.head(s); slot != 0; {
			next := c.next(slot)
			if !yield(slot) {
				return
			}
			slot = next
		}
	}
}
