package demux

// chain holds one doubly linked list of slots for each side. A slot is in at most one list, and slot 0 means none.
//
// With container/list, which allocates every element, BenchmarkAcquireRelease takes 17 to 34% longer and
// BenchmarkCopyFrom four times as long.
type chain struct {
	nodes []node
	ends  [numSides]ends
}

type node struct {
	prev int32 `state:"derived: next"`
	next int32
}

type ends struct {
	head int32
	tail int32 `state:"derived: head"`
	n    int32
}

func (c *chain) head(s side) int32       { return c.ends[s].head }
func (c *chain) len(s side) int          { return int(c.ends[s].n) }
func (c *chain) next(slot int32) int32   { return c.nodes[slot].next }
func (c *chain) before(slot int32) int32 { return c.nodes[slot].prev }

func (c *chain) push(s side, slot int32) {
	for int(slot) >= len(c.nodes) {
		c.nodes = append(c.nodes, node{})
	}

	e := &c.ends[s]
	c.nodes[slot] = node{prev: e.tail}
	if e.tail == 0 {
		e.head = slot
	} else {
		c.nodes[e.tail].next = slot
	}
	e.tail = slot
	e.n++
}

func (c *chain) remove(s side, slot int32) {
	e := &c.ends[s]
	at := c.nodes[slot]
	if at.prev == 0 {
		e.head = at.next
	} else {
		c.nodes[at.prev].next = at.next
	}
	if at.next == 0 {
		e.tail = at.prev
	} else {
		c.nodes[at.next].prev = at.prev
	}
	e.n--
}

func (c *chain) reset() {
	c.nodes = c.nodes[:0]
	c.ends = [numSides]ends{}
}

func (c *chain) copyFrom(src *chain) {
	c.nodes = append(c.nodes[:0], src.nodes...)
	c.ends = src.ends
}

// slots yields the slots of both sides in order, releases first. The loop may remove the slot that it is given, but no
// other.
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
