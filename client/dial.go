package client

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"time"
)

// keepAlive makes the operating system detect a dead idle connection within 25s.
var keepAlive = net.KeepAliveConfig{Enable: true, Idle: 10 * time.Second, Interval: 5 * time.Second, Count: 3}

// dialer returns Options.Dial, or a TCP dialer if that is nil, wrapped so that it never returns (nil, nil).
func (o *Options) dialer() func(ctx context.Context, addr string) (net.Conn, error) {
	dial := o.Dial
	if dial == nil {
		d := net.Dialer{KeepAliveConfig: keepAlive}
		dial = func(ctx context.Context, addr string) (net.Conn, error) { return d.DialContext(ctx, "tcp", addr) }
	}

	return func(ctx context.Context, addr string) (net.Conn, error) {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		stream, err := dial(ctx, addr)
		if stream == nil && err == nil {
			err = errors.New("Options.Dial returned neither a connection nor an error")
		}
		return stream, err
	}
}

// secure wraps stream in TLS, if configured, and completes the handshake. The client only ever closes the underlying
// stream: a close_notify alert could block on a peer that does not read, and the protocol does not need one.
func (l *loop) secure(ctx context.Context, stream net.Conn, addr string) (net.Conn, error) {
	config := l.tls
	if config == nil {
		return stream, nil
	}

	if config.ServerName == "" {
		host, _, err := net.SplitHostPort(addr)
		if err != nil {
			host = addr
		}
		config = config.Clone()
		config.ServerName = host
	}

	conn := tls.Client(stream, config)
	return conn, conn.HandshakeContext(ctx)
}
