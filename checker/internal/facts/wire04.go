package facts

import (
	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file has all that differs on wire 0.4. There, a request and its reply have an ID, and a reply names no key.
// Three further frames answer a single request without a result, and leave the connection open. Of these
// error replies, M and E say that the request was not executed, and I says that the server cannot tell.

// isByID reports whether the reply in e finds its request by an ID, and not by its name.
func isByID(e *trace.Event) bool { return e.ID != 0 }

// requestWithID returns the request that has the ID of the frame in e on the same connection, or nil.
func (c *Client) requestWithID(e *trace.Event) *Request {
	return First(c.Requests, func(req *Request) bool { return req.Conn == e.Conn && req.wireID == e.ID })
}

// ReusesID reports whether the request that is being written in e has the ID of one that still awaits its reply.
func (c *Client) ReusesID(e *trace.Event) bool { return isByID(e) && c.requestWithID(e) != nil }

// greetsByWriting reports whether the client is done with a handshake once it has written its digest. On wire 0.4 it
// waits for the node's verdict.
func (c *Client) greetsByWriting() bool { return c.Traits.Wire == trace.Wire03 }

// acceptsSecret reports whether the frame in e ends a handshake by accepting the client's digest.
func acceptsSecret(e *trace.Event) bool { return e.Frame == wire.OpAccepted }

// refusesSecret reports whether the frame in e ends a handshake by refusing the client's digest.
func refusesSecret(e *trace.Event) bool { return e.Frame == wire.OpRefused }

// leavesInDoubt reports whether the frame in e is an I: the server cannot tell if it has executed the request.
func leavesInDoubt(e *trace.Event) bool { return e.Frame == wire.OpIndeterminate }

// HasTryLock reports whether a wait of 0 in a request means not to wait at all. On wire 0.3 it means to wait forever.
func (c *Client) HasTryLock() bool { return c.Traits.Wire == trace.Wire04 }

// HasTextFrames reports whether the digest and the requests have the format that package wire03 parses.
func (c *Client) HasTextFrames() bool { return c.Traits.Wire == trace.Wire03 }

// recordErrorReply corrects the facts about call, whose reply has just been recorded, if that is an error reply.
func recordErrorReply(call *Call) {
	if call.wasRejected() {
		call.Sent = call.SentBefore
	}
	// An acquire has to end after an I or an unknown error. Any other call may go on to its next try.
	if call.Release || call.ReplyRules.Has(rule.Moved) || call.ReplyRules.Has(rule.Backoff) {
		call.Stage = Queued
	}
}

// wasRejected reports whether the latest request of call is known not to have been executed.
func (call *Call) wasRejected() bool {
	return call.Reply.Frame == wire.OpMoved || call.Reply.Frame == wire.OpError
}

// RejectionsInARow returns how often in a row call has been rejected and sent again without a pause, if it is sent now.
func (c *Client) RejectionsInARow(call *Call) uint8 {
	if !call.wasRejected() || c.Highest > call.ChangedAt.Reading {
		return 0
	}
	return call.Rejections + 1
}

// HasErrorReplies reports whether a node can end a request without a result, and keep the connection.
func (c *Client) HasErrorReplies() bool { return c.Traits.Wire == trace.Wire04 }
