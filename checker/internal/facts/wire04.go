package facts

import (
	"encoding/binary"

	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/model/wire04"
)

// This file handles version 0.4 of the wire protocol, in which replies are matched to requests by ID and do not include
// the key. This version also has three error replies that fail a single request and leave the connection open. The
// "moved" and "error" replies mean that the request was not executed. The "indeterminate" reply means that it may have
// been.

// isByID reports whether the frame in e is matched by request ID rather than by MatchKey.
func isByID(e *trace.Event) bool { return e.ID != 0 }

// requestWithID returns the request with e's connection and request ID, or nil.
func (c *Client) requestWithID(e *trace.Event) *Request {
	return First(c.Requests, func(req *Request) bool { return req.Conn == e.Conn && req.wireID == e.ID })
}

// ReusesID reports whether the request written in e reuses the ID of an unanswered request.
func (c *Client) ReusesID(e *trace.Event) bool { return isByID(e) && c.requestWithID(e) != nil }

// greetsByWriting reports whether the handshake ends when the client writes its digest, as in protocol version 0.3. In
// version 0.4, the client must also wait for the node to accept the digest.
func (c *Client) greetsByWriting() bool { return c.Traits.Wire == trace.Wire03 }

// acceptsSecret reports whether the frame in e ends a handshake by accepting the client's digest.
func acceptsSecret(e *trace.Event) bool { return e.Frame == wire.OpAccepted }

// refusesSecret reports whether the frame in e ends a handshake by refusing the client's digest.
func refusesSecret(e *trace.Event) bool { return e.Frame == wire.OpRefused }

// leavesInDoubt reports whether e is an "indeterminate" reply, meaning the server does not know whether it executed the
// request.
func leavesInDoubt(e *trace.Event) bool { return e.Frame == wire.OpIndeterminate }

// HasTryLock reports whether a wait of 0 means "do not wait". On wire 0.3 it means "wait forever".
func (c *Client) HasTryLock() bool { return c.Traits.Wire == trace.Wire04 }

// HasTextFrames reports whether package wire03 can parse the client's digest and requests.
func (c *Client) HasTextFrames() bool { return c.Traits.Wire == trace.Wire03 }

// recordErrorReply adjusts call's state when the reply just recorded is an error rather than a result.
func recordErrorReply(call *Call) {
	if call.wasRejected() {
		call.Sent = call.SentBefore
	}
	// An acquire must return after an "indeterminate" reply or an unknown error. In all other cases the client may
	// retry.
	if call.Release || call.ReplyRules.Has(rule.Moved) || call.ReplyRules.Has(rule.Backoff) {
		call.Stage = Queued
	}
}

// wasRejected reports whether the server rejected call's latest request without executing it.
func (call *Call) wasRejected() bool {
	return call.Reply.Frame == wire.OpMoved || call.Reply.Frame == wire.OpError
}

// RejectionsInARow returns the number of consecutive times that call was rejected and immediately retried. It must be
// used while a request is being written, and the count includes the current attempt.
func (c *Client) RejectionsInARow(call *Call) uint8 {
	if !call.wasRejected() || c.Highest > call.ChangedAt.Reading {
		return 0
	}
	return call.Rejections + 1
}

// HasErrorReplies reports whether a node can fail a single request while keeping the connection open.
func (c *Client) HasErrorReplies() bool { return c.Traits.Wire == trace.Wire04 }

// replyBodyMax is the size of the longest reply's body, in bytes.
const replyBodyMax = 16

// declaredSize returns the size, in bytes, that the header of the malformed frame in e declares for the whole frame. It
// returns 0 if there is no such header, or if no reply can be that long.
func (c *Client) declaredSize(e *trace.Event) int {
	if c.Traits.Wire != trace.Wire04 || e.Frame != wire.OpNone || e.Offset == 0 || len(e.Word) < wire04.HeaderSize {
		return 0
	}
	if body := int(binary.BigEndian.Uint16(e.Word[1:])); body <= replyBodyMax {
		return wire04.HeaderSize + body
	}
	return 0
}

// AwaitsFatalBody reports whether only part of conn's malformed frame has arrived. The client may reject the header
// immediately, or read the whole frame before it looks at any of it.
func (conn *Conn) AwaitsFatalBody() bool { return conn.unparsed < conn.fatalSize }
