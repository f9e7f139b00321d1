// Package facts records what the trace of a simulation has shown of one client: its calls, connections, requests and
// grants, and its time. It decides nothing, and knows no design of a client.
//
// Each event is handled in two halves. [Client.Begin] advances the clock and looks up what the event is about, and
// [Client.Record] stores the event. The checks run in between, so they see each event with the facts as they were
// before it. They only read the facts.
//
// # Facts
//
//	call      an Acquire or a Release that has not returned
//	request   a frame that the client has written for a call or for itself, and that has no reply yet
//	name      what a reply has in common with its request: the side, the key, and the owner or token
//	written   a request is written once the client has started the write that completes its frame
//	sent      it is sent once the transport has accepted a byte, which shows at the end of that write or by the reply
//	fatal     a frame after which the client must close the connection, and need not read on
//	down      a connection is down once either side has closed it, and has ended once the client is told so
//	forged    a reply that a faulty node has made up; the client cannot tell it from a real one
//	tainted   no longer checked, because the trace cannot tell which request the client matched a reply to
//
// A tag "state" says why a field need not be copied or encoded; package state defines those tags.
package facts

import (
	"hash/crc32"
	"math"
	"slices"
	"sort"

	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/model/wire03"
)

// Config is what stays the same throughout a run.
type Config struct {
	Nodes      int          // number of server nodes
	Addrs      []string     // the configured addresses; address i belongs to node i % Nodes
	ClientPPM  int64        // maximum drift of a client's clock, in parts per million
	SecretSize int          // length of the right secret in bytes
	KeyNames   []string     // the keys as callers spell them; it may be nil
	Traits     trace.Traits // with its defaults
}

// A Server tells what the service has committed.
type Server interface {
	// Leader returns the node that leads, or trace.None.
	Leader() int16
	// Holds reports whether a release with this name would free a lock.
	Holds(release Name) bool
}

// A Client has the facts about one incarnation of a client. It forgets a call, a connection or a request once that has
// ended.
type Client struct {
	*Config `state:"own"`
	Server  Server `state:"own"`
	Index   int16  `state:"own"`
	Clock
	Health Health `state:"unused: healthy periods"`

	Calls    []Call // in the order of their IDs
	Conns    []Conn
	Requests []Request // in the order in which they were written
	Shutdown Shutdown

	HighestToken uint64 // the highest token that was delivered for a caller
	MostConns    int    // the most usable connections that the client has had at once
	FirstDialAt  Moment `state:"unused: slack"` // when it dialed for the first time
	EndedAt      Moment // when a connection last ended
	OpenUntil    Moment `state:"unused: slack"` // when a connection that had opened last ended
	WroteAt      Moment `state:"unused: slack"` // when a write last ended

	owners    Table[Owner]     // every owner that the client has written
	grants    Table[Grant]     // every grant that the client may know, by the name of its release
	unmatched []unmatchedReply `state:"unused: slack"`
	words     []byte           `state:"report"` // the Words of the fatal frames of Conns
	tries     []try            `state:"report"` // the latest connections that have gone down, oldest first

	// Input is the latest frame that was read in this step, or else the read itself. It is zero for other inputs.
	Input Input `state:"scratch"`

	// BeginsStep says that the current event is the first of a step, so that timers may fire which could not before.
	BeginsStep bool `state:"scratch"`
	inStep     bool `state:"scratch"`

	// What the event between Begin and Record is about. Each is nil if the event names none, or none that is known.
	Call    *Call    `state:"scratch"`
	Conn    *Conn    `state:"scratch"`
	Request *Request `state:"scratch"` // the request that a reply answers, or whose write has ended
}

// Health says since when the leader has been reachable, whatever has become of the other nodes.
type Health struct {
	Since  Moment // Never during a burst of faults, and while there is no leader
	Posing uint8  // one bit for each broken node that still passes the leader check

	faulty    bool       // a burst is under way
	changedAt trace.Time // when Since has to start again, on the simulator's clock
}

// Shutdown is what has become of the call of Close.
type Shutdown struct {
	Called, Returned bool

	Call       Mark `state:"report"`
	CalledAt   Moment
	ReturnedAt Moment `state:"unused: slack"`
}

// A Name is what a reply has in common with its request (rule match). A grant goes by the name of its release.
type Name struct {
	ID      uint64 // the owner of an acquire, or the token of a release
	Key     int32  // negative if no caller uses the key; see keyOf
	Release bool
}

// NameOf returns the name of the request or reply in e.
func NameOf(e *trace.Event) Name {
	if e.Frame == wire.OpRelease || e.Frame == wire.OpReleased || e.Frame == wire.OpNotFound {
		return ReleaseOf(e)
	}
	return Name{ID: e.Owner.N, Key: keyOf(e)}
}

// ReleaseOf returns the name of a release of the key and token in e.
func ReleaseOf(e *trace.Event) Name { return Name{ID: e.Token, Key: keyOf(e), Release: true} }

// keyOf returns the key of the frame in e as a number. A key of the workload has its index, and the key of the leader
// check has trace.None, which is -1. Any other key has a hash of its bytes that is -2 or less.
func keyOf(e *trace.Event) int32 {
	if e.Key != trace.None || e.LeaderCheck {
		return int32(e.Key)
	}
	return -2 - int32(crc32.ChecksumIEEE(e.Word)>>2)
}

// IsLeaderCheck reports whether n names the leader check.
func (n Name) IsLeaderCheck() bool { return n.Key == trace.None }

// A Call is an acquire or a release that has not returned.
type Call struct {
	Name     // an acquire has its ID once it is written
	Op       trace.OpID
	Stage    Stage
	Wait     trace.Time // as the caller has asked for it
	Lease    trace.Time
	Recovery uint8 // the attempts left to get a free lock after the faults, this one included; 0 in other calls

	Start       Moment
	Deadline    Moment // the caller's own, or Never
	ChangedAt   Moment `state:"unused: slack"` // when it reached its stage
	CancelledAt Moment `state:"unused: slack"`

	// Its latest request: the connection, which is 0 if there has been none, the wait in it, and when that wait ends.
	Conn     trace.ConnID
	WireWait trace.Time
	ReplyDue Moment
	Tries    uint8 // how many requests it has had, apart from those that are known to be unsent

	Sent       bool // the transport has accepted a byte of a request, which may have been executed
	SentBefore bool `state:"unused: wire 0.4"` // the same for a request before its latest
	Lost       bool // the connection of its latest request has gone down
	Cancelled  bool
	DoneBefore bool `state:"unused: guests"` // it was cancelled before it began
	Repeated   bool // it is a release, and a caller has released the same grant before or since
	Tainted    bool

	overlaps bool // it is a release, and another release of its grant has been under way at the same time

	// What was delivered for its latest request, if anything.
	Reply      Mark     `state:"neutral: its frame and token are encoded"`
	ReplyRules rule.Set // the rules that require the call to use that reply
	ReplyPlace int      `state:"report"` // see Input.Place
	AfterFatal bool     // the reply has followed a fatal frame, so the client need not have read it
	ReadEarly  bool     `state:"unused: drivers"` // a real process has read the reply while it was still in its send
	forged     bool     // the reply has come over a connection on which a node has forged one

	Rejections uint8 `state:"unused: wire 0.4"` // how often in a row it was rejected, and sent again without a pause

	Called Mark `state:"report"`
	Cancel Mark `state:"report"`
	Ended  Mark `state:"report"` // the end of its connection
}

// A Stage is how far the latest request of a call has got.
type Stage uint8

// The stages.
const (
	Queued   Stage = iota // the call has no request yet, or its request has ended without a result
	Writing               // the request is in a write that has not ended
	Awaiting              // the request was sent, and its connection is up
	Answered              // the reply was delivered
)

// WaitsOn reports whether call waits for the reply to a request on a connection.
func (call *Call) WaitsOn(conn trace.ConnID) bool {
	return call.Conn == conn && (call.Stage == Writing || call.Stage == Awaiting)
}

// NeedsRequest reports whether call can go on only with a request that has not been written.
func (call *Call) NeedsRequest() bool { return call.Stage == Queued && (call.Release || !call.Sent) }

// MayBeSent reports whether a request of call was sent, or is in a write that may yet send it.
func (call *Call) MayBeSent() bool { return call.Sent || call.Stage == Writing }

// GrantName returns the name of the grant with the given token for the key of call.
func (call *Call) GrantName(token uint64) Name { return Name{ID: token, Key: call.Key, Release: true} }

// A Conn is a connection from its dial to its end.
type Conn struct {
	ID   trace.ConnID
	Node int16 // trace.None if its address is not configured

	Open       bool // its dial has succeeded
	Challenged bool // it has delivered the challenge
	Greeted    bool // the client has done its part of the handshake
	Admitted   bool // it has answered a request or a leader check
	Proven     bool // it has answered a request other than a leader check, before any fatal frame
	Used       bool // a request other than a leader check was written on it
	Writing    bool
	Torn       bool // a write has failed or was short, or the client's own transport has given it up
	Down       bool
	Tainted    bool
	forged     bool // its node has forged a reply on it

	DialedAt Moment
	WriteAt  Moment // when its latest write began
	HeardAt  Moment // when it last answered a request or a leader check

	Dial     Mark `state:"report"`
	Write    Mark `state:"derived: the write"` // the start of its latest write
	MidFrame bool `state:"report"`             // that write ends inside a frame

	accepted   uint64 `state:"report"` // how many bytes the transport has accepted, in writes that have ended
	acceptedIn int64  `state:"report"` // the step of the run in which the latest of those ended
	short      bool   `state:"report"` // the transport has not accepted all of that write
	unparsed   int    `state:"report"` // how many bytes it has delivered since the end of its latest frame

	// Its first fatal frame, the rule by which that is fatal, and when it was delivered.
	Fatal     Mark `state:"neutral: its presence is encoded"`
	FatalRule rule.Invariant
	FatalAt   Moment `state:"unused: slack"`
	fatalWord [2]int `state:"report"` // the bounds of the frame's Word in Client.words

	// BadFrame is the malformed frame or unknown error that it delivered, if any. The trace parses nothing after that.
	BadFrame Mark `state:"unused: runs that go on after a violation"`
}

// SawFatal reports whether conn has delivered a fatal frame.
func (conn *Conn) SawFatal() bool { return conn.Fatal.Kind != trace.Nothing }

// IsUsable reports whether conn is up, and the trace shows no reason why the client must give it up.
func (conn *Conn) IsUsable() bool { return !conn.Down && !conn.Torn && !conn.SawFatal() }

// A Request is a written frame that has no reply yet.
type Request struct {
	Name
	Conn      trace.ConnID
	Wait      trace.Time // as in the frame
	Lease     trace.Time `state:"unused: MaxHeld"`
	WrittenAt Moment
	Sent      bool
	Abandoned bool // no call waits for it: its callers have returned, or it has never had any
	Frame     Mark `state:"report"`

	wireID uint64 `state:"unused: wire 0.4"`
}

// An Owner records what happened to the acquire with one owner ID.
type Owner struct {
	Token uint64 // what the server has granted to it, or 0
	Sent  bool

	conn trace.ConnID `state:"unused: several connections"` // where it was last written

	LeaseEnds trace.Time `state:"unused: validity of a grant"` // the first reading at which its lease may be over
}

// A Grant is a token that the client may know.
type Grant struct {
	Delivered     bool // the trace shows a reply with it
	Claimed       bool // it was delivered for an open call
	Held          bool // a caller got it
	Orphaned      bool // it may have reached the client for no caller, so the client may release it by itself
	ReleaseCalled bool // a caller has called Release
	Written       bool // a release was written
	Released      bool // R was delivered for a release
	NotFound      bool // N was delivered for a release
	Forged        bool // a reply about it came over a connection on which a node has forged one

	detached bool // a release of it was cancelled, and the client may go on with that in the background

	Sends uint8 `state:"unused: CauseExpired"` // how many releases were sent, up to two
	Freed bool  `state:"unused: CauseExpired"` // a release has ended the grant at the server
}

// IsInUse reports whether a caller has got g, and has not begun to release it.
func (g Grant) IsInUse() bool { return g.Held && !g.ReleaseCalled }

// An Input is what the client is reacting to in the current step. If it then does something wrong, the input tells
// which frame and which rule to blame.
type Input struct {
	Mark
	Rules    rule.Set // the rules that specify how to handle the frame
	Answered bool     // the frame is a reply that matches a request
	Place    int      // 1 for the first frame that its read completes, 2 for the second, and so on
}

// FindCall returns the open call with an ID, or nil.
func (c *Client) FindCall(op trace.OpID) *Call {
	if i := c.searchCall(op); i < len(c.Calls) && c.Calls[i].Op == op {
		return &c.Calls[i]
	}
	return nil
}

// searchCall returns the index at which the call with an ID is in c.Calls, or would be inserted.
func (c *Client) searchCall(op trace.OpID) int {
	return sort.Search(len(c.Calls), func(i int) bool { return c.Calls[i].Op >= op })
}

// FindConn returns the connection with an ID, or nil if there is none or it has ended.
func (c *Client) FindConn(id trace.ConnID) *Conn {
	return First(c.Conns, func(conn *Conn) bool { return conn.ID == id })
}

// FindRequest returns the oldest request with a name on a connection, or nil.
func (c *Client) FindRequest(conn trace.ConnID, name Name) *Request {
	return First(c.Requests, func(req *Request) bool { return req.Name == name && req.Conn == conn })
}

// IsInFlight reports whether a request with a name awaits its reply on a connection that is still up.
func (c *Client) IsInFlight(name Name) bool {
	return First(c.Requests, func(req *Request) bool { return req.Name == name && !c.FindConn(req.Conn).Down }) != nil
}

// IsChecking reports whether a leader check awaits its reply on conn.
func (c *Client) IsChecking(conn *Conn) bool {
	return First(c.Requests, func(req *Request) bool { return req.IsLeaderCheck() && req.Conn == conn.ID }) != nil
}

// IsWriting reports whether a write is pending on any connection, even on one that is down.
func (c *Client) IsWriting() bool {
	return First(c.Conns, func(conn *Conn) bool { return conn.Writing }) != nil
}

// OwnerOf returns what is known of an owner, and whether the client has ever written it.
func (c *Client) OwnerOf(id uint64) (_ Owner, written bool) {
	if owner := c.owners.Find(Name{ID: id}); owner != nil {
		return *owner, true
	}
	return Owner{}, false
}

// GrantOf returns what is known of a grant, which is nothing if the client cannot know it.
func (c *Client) GrantOf(release Name) Grant {
	if g := c.grants.Find(release); g != nil {
		return *g
	}
	return Grant{}
}

// WasDelivered reports whether the trace has shown a grant with a token, for whichever key.
func (c *Client) WasDelivered(token uint64) bool { return c.keysWith(token) > 0 }

// keysWith returns for how many keys the trace has shown a grant with a token. Only a faulty node makes it exceed 1.
func (c *Client) keysWith(token uint64) (count int) {
	for i := c.grants.search(Name{ID: token, Key: math.MinInt32}); i < len(c.grants) && c.grants[i].ID == token; i++ {
		if c.grants[i].Value.Delivered {
			count++
		}
	}
	return count
}

// IsShared reports whether call is a release that the client may have joined with another of the same grant: that of a
// second caller, a cancelled one, or its own. The frames of all of them are the same, so the trace does not tell which
// request belongs to the call.
func (c *Client) IsShared(call *Call) bool {
	return call.Release && (call.overlaps || c.GrantOf(call.Name).Orphaned)
}

// MayHaveUnparsedReply reports whether the reply to call may have arrived behind a [Conn.BadFrame], where the trace
// cannot see it. Only a client that violates rule fatal reads that far.
func (c *Client) MayHaveUnparsedReply(call *Call) bool {
	conn := c.FindConn(call.Conn)
	if call.Stage == Answered || conn == nil || conn.BadFrame.Kind == trace.Nothing {
		return false
	}
	// A client with threads can close the connection in a later step, before it returns the last result it read.
	return !conn.Down || c.HasSlack() && conn.FatalAt.Step < call.ChangedAt.Step
}

// MayBeForged reports whether the reply that call has used, or the grant that it releases, may be forged.
func (c *Client) MayBeForged(call *Call) bool {
	if call.forged || call.Release && c.GrantOf(call.Name).Forged {
		return true
	}
	// The trace does not tell which reply a tainted call has used, so any unmatched reply counts, and any connection
	// with a forged one.
	return call.Tainted && (len(c.unmatched) > 0 || First(c.Conns, func(conn *Conn) bool { return conn.forged }) != nil)
}

// AddrNamedBy returns the index of the configured address that is in the M or L in e, or -1.
func (c *Client) AddrNamedBy(e *trace.Event) int {
	return slices.IndexFunc(c.Addrs, func(addr string) bool { return addr == string(e.Word) })
}

// NodeNamedBy returns the node whose configured address is in the M or L in e, or trace.None.
func (c *Client) NodeNamedBy(e *trace.Event) int16 {
	i := c.AddrNamedBy(e)
	if i < 0 {
		return trace.None
	}
	return int16(i % c.Nodes)
}

// ErrorCode returns the reason in e if that is one of the three errors which require a back-off, and otherwise "".
func ErrorCode(e *trace.Event) string {
	if refusesSecret(e) {
		return wire03.CodeAuthFailed
	}
	for _, code := range [...]string{wire03.CodeNoLeader, wire03.CodeNotActive, wire03.CodeAuthFailed} {
		if e.Frame == wire.OpError && string(e.Word) == code {
			return code
		}
	}
	return ""
}

// IsResult reports whether a frame is one of the replies that give a request its result: A, T, B, R or N.
func IsResult(frame wire.Op) bool {
	switch frame {
	case wire.OpGranted, wire.OpTimedOut, wire.OpBusy, wire.OpReleased, wire.OpNotFound:
		return true
	default:
		return false
	}
}

// IsFatal reports whether the frame that is being read in e is fatal.
func (c *Client) IsFatal(e *trace.Event) bool {
	switch e.Frame {
	case wire.OpKeepAlive, wire.OpChallenge, wire.OpNotice:
		return false
	default:
		return c.Request == nil && !acceptsSecret(e)
	}
}

// FatalEvent rebuilds the event in which conn has delivered its first fatal frame.
func (c *Client) FatalEvent(conn *Conn) *trace.Event {
	e := c.EventOf(&conn.Fatal)
	e.Word = c.words[conn.fatalWord[0]:conn.fatalWord[1]]
	return e
}
