package trace

// The methods in this file classify event kinds. Use them instead of relying on the order of the Kind constants.

// OfCaller reports whether k is a caller event: a call, a cancellation or an outcome.
func (k Kind) OfCaller() bool {
	switch k {
	case AcquireCalled, ReleaseCalled, CancelCalled, CloseCalled, CloseRepeated, OutcomeReached:
		return true
	}
	return false
}

// OfClient reports whether k is a client input, a client action or a caller event. It returns false for injected
// faults, even those that affect a client.
func (k Kind) OfClient() bool {
	switch k {
	case DialStarted, FrameWritten, WriteStarted, ConnClosed, ReleaseEnded, ConnOpened, FrameSent, FrameUnsent,
		WriteEnded, BytesReceived, ReplyRead, ReadWhilePreempted, InputBlocked, ConnEnded, TimerFired, StepEnded:
		return true
	}
	return k.OfCaller()
}

// OfServer reports whether k is a server event: a node's read, write, commit or role change.
func (k Kind) OfServer() bool {
	switch k {
	case RequestRead, MalformedRead, BytesWritten, ReplyForged, AcquireQueued, LockGranted, AcquireRegranted, LockFreed,
		AcquireDenied, GrantNotFound, LeaderChanged, NodeSteppedDown, NodeCrashed, NodeRestarted:
		return true
	}
	return false
}

// ForReports reports whether k is used only in reports. These events are emitted only while tracing and are neither
// checked nor hashed.
func (k Kind) ForReports() bool {
	switch k {
	case GrantOrphaned, ReplyWritten, PartitionBegan, PartitionEnded, BytesArrived, ClientLogged, BytesInFlight:
		return true
	}
	return false
}
