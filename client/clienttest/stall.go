package clienttest

// A Stall is the connection stage at which a node hangs. A hung node stops reading but keeps the connection open,
// although it still drops clients that fail to authenticate within 10s.
type Stall uint8

// Stall stages, in the order a connection reaches them.
const (
	NoStall         Stall = iota // the node works normally
	BeforeChallenge              // the node accepts connections and sends nothing
	AfterChallenge               // the node sends its challenge and reads nothing
	AfterHandshake               // the node answers the first request, normally the leader check, and reads no more
)

// SetStall makes a node hang at the given stage, on both existing and new connections. A read already in progress still
// completes, but the node does not process the data while stalled. Pass NoStall to let the node resume. SetStall panics
// if there is no such node.
func (s *Server) SetStall(node int, stall Stall) {
	s.lock()
	defer s.unlock()
	s.stalls[node] = stall
	for _, c := range s.conns {
		if c != nil {
			c.changed.Broadcast()
		}
	}
}

// stage returns the stage c has reached, assuming its challenge was sent. Server.mu must be held.
func (c *nodeConn) stage() Stall {
	if c.answered {
		return AfterHandshake
	}
	return AfterChallenge
}

// await blocks while node hangs at the given stage, and reports whether the session is still open. s.mu must be held.
func (s *Server) await(c *nodeConn, node int16, stage Stall) bool {
	for s.stalls[node] != NoStall && s.stalls[node] <= stage && !c.ended && !s.closed {
		c.changed.Wait()
		s.advance()
	}
	return !c.ended
}
