package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"time"

	"ticketing/client/demux"
)

// Options describes a Client. Addrs and Credential are needed. Every other field may be zero, which is its default.
type Options struct {
	// Addrs are the nodes of the service as "host:port", 1 to 64, all different. The client connects to no other
	// address, even if a node names one. Addresses are compared byte for byte: spell them as the nodes do.
	Addrs []string
	// Credential is shown to each node that the client connects to: 1 to 800 bytes of '!'..'~'. No error, no log and
	// no printed Options have it. But package fmt calls no method of an unexported field, so do not print a struct
	// that has Options in one. Without TLS the credential crosses the network in the clear.
	Credential string
	// TLS is how connections are secured; nil: they are not. An empty ServerName stands for the host of the address.
	TLS *tls.Config
	// Dial opens a stream to one of Addrs, over which TLS is spoken if it is set; nil: TCP. It must return soon after
	// ctx ends, and Close of the stream must end a Read or Write that waits. The stream needs no deadlines. Set its
	// keep-alive, so that an idle connection that is dead is noticed: the default is
	// net.KeepAliveConfig{Enable: true, Idle: 10 * time.Second, Interval: 5 * time.Second, Count: 3}.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// Logger gets dials and the ends of connections; nil: none. It gets no request, and no byte that a node sent as
	// part of the protocol. The client waits for its handler, which must not call the client.
	Logger *slog.Logger
	// Trace gets the beginning and the end of every request, for traces and metrics; nil: nothing does.
	Trace Trace

	// MaxAcquires bounds the acquires that wait for an answer; default 1024. Another one is ErrFull.
	MaxAcquires int
	// MaxReleases bounds the releases that wait for an answer; default 1024. Another one is ErrFull. The first release
	// of a grant that is remembered does not count, and is never refused.
	MaxReleases int
	// MaxHeld bounds the grants that are remembered until they are released; default 4096. More are granted, but then
	// the client releases fewer of the grants that came too late for their callers, and leaves them to their leases.
	MaxHeld int
	// Grace is how much longer than its wait an answer may take: a round trip, and a commit of the service. Default
	// 500ms. A thousandth of the wait is added.
	Grace time.Duration
	// DialTimeout bounds a dial with its TLS handshake; default 5s.
	DialTimeout time.Duration
	// WriteStall bounds a write; default 5s.
	WriteStall time.Duration
	// CloseGrace bounds Close; default 1s.
	CloseGrace time.Duration

	// Package clienttest sets these in tests of the client itself. steps gets every step of the core, and pause is
	// called where another goroutine may go first.
	steps func(core *demux.Options, now demux.Time, in *demux.Input, effects []demux.Effect)
	pause func()
}

// coreOptions returns the options of the core, with all defaults and an identity of its own.
func (o *Options) coreOptions() (demux.Options, error) {
	// All clients have prefixes of one length, so that none begins with another.
	const prefixBytes = 16
	var random [prefixBytes + 8]byte
	rand.Read(random[:]) // never fails
	core, err := demux.Options{
		Addrs:       slices.Clone(o.Addrs), // the caller may change its slice
		Credential:  o.Credential,
		Prefix:      hex.EncodeToString(random[:prefixBytes]),
		Jitter:      binary.LittleEndian.Uint64(random[prefixBytes:]) | 1, // zero would be no jitter
		MaxAcquires: o.MaxAcquires, MaxReleases: o.MaxReleases, MaxHeld: o.MaxHeld,
		Grace: o.Grace, DialTimeout: o.DialTimeout, WriteStall: o.WriteStall, CloseGrace: o.CloseGrace,
	}.WithDefaults()
	var invalid *demux.OptionError
	if errors.As(err, &invalid) {
		return core, fmt.Errorf("client: Options.%s %s", invalid.Field, invalid.Problem)
	}
	return core, cmp.Or(err, o.checkAddrs())
}

// checkAddrs returns an error if the client cannot dial an address by itself.
func (o *Options) checkAddrs() error {
	for i, addr := range o.Addrs {
		host, port, _ := net.SplitHostPort(addr) // no port after an error
		n, err := strconv.ParseUint(port, 10, 16)
		if o.Dial == nil && (err != nil || host == "" || n == 0) {
			return fmt.Errorf("client: Options.Addrs[%d] is %q, not host:port, and there is no Options.Dial", i, addr)
		}
	}
	return nil
}

// String returns the options without the credential.
func (o Options) String() string {
	return fmt.Sprintf("client.Options{Addrs: %q, Credential: <redacted>, TLS: %t}", o.Addrs, o.TLS != nil)
}

// Format prints String with every verb. Otherwise some verbs would print the credential.
func (o Options) Format(f fmt.State, _ rune) { io.WriteString(f, o.String()) }
