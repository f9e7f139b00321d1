package trace

// The order of the kinds has no meaning. These methods tell which group a kind belongs to.

// OfCaller reports whether k is what a caller does or gets: a call, a cancel or an outcome.
func (k Kind) OfCaller() bool {
	switch k {
	case AcquireCalled, ReleaseCalled, CancelCalled, CloseCalled, CloseRepeated, OutcomeReached:
		return true
	}
	return false
}

// OfClient reports whether k is an input or an action of a client, including the events of its callers. A fault that
// strikes a client is neither.
func (k Kind) OfClient() bool {
	switch k {
	case DialStarted, FrameWritten, WriteStarted, ConnClosed, ConnOpened, FrameSent, FrameUnsent, WriteEnded,
		BytesReceived, ReplyRead, ReadWhilePreempted, ConnEnded, TimerFired, StepEnded:
		return true
	}
	return k.OfCaller()
}

// OfServer reports whether k is what a node reads, writes or commits, or a change of its role.
func (k Kind) OfServer() bool {
	switch k {
	case RequestRead, MalformedRead, BytesWritten, ReplyForged, AcquireQueued, LockGranted, AcquireRegranted, LockFreed,
		AcquireDenied, GrantNotFound, LeaderChanged, NodeSteppedDown, NodeCrashed, NodeRestarted:
		return true
	}
	return false
}

// ForReports reports whether k only serves reports. Such events are emitted only while tracing, and are neither checked
// nor hashed.
func (k Kind) ForReports() bool {
	switch k {
	case GrantOrphaned, ReplyWritten, PartitionBegan, PartitionEnded, BytesArrived, ClientLogged, BytesInFlight:
		return true
	}
	return false
}
