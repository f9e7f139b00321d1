package clienttest

// A Stall is the stage of a connection from which a node hangs. It stops reading, but keeps the connection open,
// except that it still drops a client that has not authenticated after 10s.
type Stall uint8

// The stalls, in the order in which a connection reaches them.
const (
	NoStall         Stall = iota // the node works normally
	BeforeChallenge              // the node accepts connections and sends nothing
	AfterChallenge               // the node sends its challenge and reads nothing
	AfterHandshake               // the node answers the first request, normally the leader check, and reads no more
)

// SetStall makes a node hang on all connections, present and future, once they reach the given stage. A read that is
// already waiting still takes its bytes, but does not execute them. NoStall lets the node resume. SetStall panics if
// there is no such node.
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

// stage returns how far a connection has come since its challenge. Server.mu must be held.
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
