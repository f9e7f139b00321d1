package client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"unicode"

	"ticketing/client/demux"
)

// A failure explains why a connection is not serving requests. All affected requests share one value.
type failure struct {
	reason  error // becomes Error.Reason; nil if the connection is merely slow
	addr    string
	network error // becomes Error.Network
	text    string
	level   slog.Level
	overdue bool // a reply did not arrive in time
}

// failures has a template for each reason why a connection can end. In the text, % stands for the address.
var failures = [demux.NumReasons]failure{
	demux.ReasonNone:      {reason: ErrConnection, text: "cannot connect to %"}, // used for a failed dial
	demux.ReasonDial:      {reason: ErrConnection, text: "cannot connect to %: it takes too long"},
	demux.ReasonLost:      {reason: ErrConnection, text: "the connection to % failed"},
	demux.ReasonTorn:      {reason: ErrConnection, text: "the connection to % failed"},
	demux.ReasonStall:     {reason: ErrConnection, text: "% does not read what it is sent"},
	demux.ReasonDeadline:  {reason: ErrConnection, text: "% did not answer a request in time", overdue: true},
	demux.ReasonMoved:     {reason: ErrNoLeader, text: "% is not the leader"},
	demux.ReasonNoLeader:  {reason: ErrNoLeader, text: "% says that there is no leader"},
	demux.ReasonNotActive: {reason: ErrNoLeader, text: "% says that it is not active, as when it starts or stops"},
	demux.ReasonShut:      {reason: ErrClosed, text: "the client is closed"},
	demux.ReasonCancel: {
		reason: ErrConnection,
		text:   "a request was cancelled, which closed the connection to %",
	},
	demux.ReasonAuth: {
		reason: ErrAuthFailed,
		level:  slog.LevelWarn,
		text:   "% says that authentication failed: see Options.Secret",
	},
	demux.ReasonUnmatched: {
		reason: ErrConnection,
		level:  slog.LevelWarn,
		text:   "% sent a reply that matches no request; are client and service compatible?",
	},
	demux.ReasonFatal: {
		reason: ErrConnection,
		level:  slog.LevelWarn,
		text:   "% sent an invalid reply: is it a node of the service, and does it speak wire 0.3?",
	},
}

// fail records and logs why c failed. If the node redirected the client to an address that is not configured, leader is
// that address.
func (l *loop) fail(c *conn, why demux.Reason, leader []byte, network error) {
	f := failures[why]
	f.addr = c.addr
	f.network = network
	f.text = strings.Replace(f.text, "%", c.addr, 1)
	switch {
	case why == demux.ReasonDial && c.opened, why == demux.ReasonDeadline && c.writing:
		f.text = c.addr + c.waitingFor()
	case leader != nil:
		f.reason = ErrNotConfigured
		f.level = slog.LevelWarn
		f.text = fmt.Sprintf("%s says that the leader is %q, but the configured addresses are %s", c.addr, leader,
			shorten(fmt.Sprintf("%q", l.opts.Addrs)))
	}

	if op, ok := errors.AsType[*net.OpError](network); ok {
		network = op.Err // the text already names the address
	}
	_, notTLS := errors.AsType[tls.RecordHeaderError](network)
	switch {
	case network == nil:
	case notTLS:
		f.text += ": the node does not speak TLS"
	case network == io.EOF && !c.received && l.tls == nil:
		f.text += ": the node closed it without a challenge; does it need TLS?"
	case network == io.EOF:
		f.text += ": the node closed it"
	default:
		f.text += ": " + shorten(network.Error())
	}

	c.failure = &f
	l.failure = &f
	if why == demux.ReasonAuth {
		l.refusal = &f
	}
	if why == demux.ReasonLost && len(l.calls) == 0 {
		l.failure = nil // losing an idle connection does not explain a later error
	}
	l.log.Log(context.Background(), f.level, "connection ended", "addr", c.addr, "generation", c.gen, "error", f.text)
}

// explain returns the best explanation for a request that fails in the current step, or nil if there is none. A
// connection that is still being set up does not hide why the previous one failed, and no failure hides a wrong
// secret (rule wrong-secret).
func (l *loop) explain() *failure {
	if l.core.SecretRefused() {
		return l.refusal
	}
	if source := l.conns[l.in.Gen]; source != nil && source.failure != nil {
		return source.failure
	}
	if c := l.current; l.failure == nil && c != nil && c.failure == nil {
		return &failure{addr: c.addr, text: c.addr + c.waitingFor()}
	}
	return l.failure
}

// waitingFor describes what the node owes the client. The text follows the node's address.
func (c *conn) waitingFor() string {
	switch {
	case !c.opened:
		return " has not accepted the connection, or the TLS handshake"
	case !c.received && c.loop.tls == nil: // a TLS server waits for the client to speak first
		return " has not sent a challenge; does it need TLS?"
	case !c.greeted:
		return " has not completed the handshake"
	case c.writing:
		return " has not read a request"
	}
	return " has not answered"
}

// shorten truncates s and replaces unprintable characters, so that it fits on one line. A certificate error, for
// example, can list every name in the certificate.
func shorten(s string) string {
	const lengthMax = 200
	if len(s) > lengthMax {
		s = s[:lengthMax] + "..."
	}
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return unicode.ReplacementChar
	}, s)
}
