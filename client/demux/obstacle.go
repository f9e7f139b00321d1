package demux

// An Obstacle is what stood in the way of a call that failed, or of a shutdown that left locks unreleased. Whereas a
// [Cause] is the event that ended the call, an Obstacle explains why the call was still waiting.
//
// It describes the state at the end of the step, so it never refers to a connection that closed later in that step.
type Obstacle uint8

// The obstacles that the core can report.
const (
	// ObstacleNone means that the core knows no more than the I/O loop, which sees how its connections fare. It also
	// accompanies every success.
	ObstacleNone Obstacle = iota
	// ObstacleRefused means that a node rejected the secret since the last successful leader check (rule wrong-secret).
	ObstacleRefused
	// ObstaclePileUp means that an unsent acquire was held back behind cancelled ones (rule cancel-grace).
	ObstaclePileUp
	// ObstacleNotDue means that an acquire was sent on a connection on which no reply has been overdue. The acquire may
	// be queued for a held lock.
	ObstacleNotDue
	// ObstacleOverdue means that an acquire was sent on a connection on which a reply has been overdue (rule overdue).
	ObstacleOverdue
	// ObstaclePromised means that shutdown ended before a promised release was requested; see Input.Promised.
	ObstaclePromised
	// ObstacleHeld means that shutdown ended while a caller held a grant, and no release was promised.
	ObstacleHeld
)

// presumedObstacle returns the obstacle of the acquire r, whose call ends with the given outcome, as far as the request
// itself shows it. Machine.confirmObstacles checks the result against the connection.
func (r *request) presumedObstacle(outcome Outcome) Obstacle {
	switch {
	case outcome == NotSent:
		return ObstaclePileUp
	case outcome == Indeterminate && r.stage == sent:
		return ObstacleNotDue
	}
	return ObstacleNone
}

// confirmObstacles sets the final obstacle of each call that failed in the step for in. It runs last, because one timer
// can end a call, and the next can close the connection or find a reply overdue.
func (m *Machine) confirmObstacles(in *Input) {
	for i := range m.effects {
		if e := &m.effects[i]; e.Kind == EffectComplete && (e.Outcome == NotSent || e.Outcome == Indeterminate) {
			e.Obstacle = m.callObstacle(e.Obstacle, in)
		}
	}
}

// callObstacle returns the obstacle of a call that failed in the step for in, given the presumed one.
func (m *Machine) callObstacle(presumed Obstacle, in *Input) Obstacle {
	switch {
	case m.SecretRefused():
		return ObstacleRefused
	case !m.HandshakeDone():
		return ObstacleNone
	case presumed == ObstaclePileUp && m.IsPaused():
		return ObstaclePileUp
	case presumed != ObstacleNotDue:
		return ObstacleNone
	case in.Gen != 0:
		// A connection's input ended the call, and the I/O loop knows best what happened to that connection.
		return ObstacleNone
	case m.HadOverdue():
		return ObstacleOverdue
	}
	return ObstacleNotDue
}

// shutdownObstacle returns why shutdown left locks unreleased.
func (m *Machine) shutdownObstacle() Obstacle {
	switch {
	case m.promised.len() > 0:
		return ObstaclePromised
	case m.held.len() > 0:
		return ObstacleHeld
	case m.SecretRefused():
		return ObstacleRefused
	}
	return ObstacleNone
}
