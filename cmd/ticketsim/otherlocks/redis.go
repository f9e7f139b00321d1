package main

import (
	"context"
	"errors"
	"net"
	"os/exec"

	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
)

// redisServer syncs every write to disk, so that killing the server loses no data.
func redisServer(data, addr string) *exec.Cmd {
	_, port, _ := net.SplitHostPort(addr)
	return exec.Command("redis-server", "--bind", "127.0.0.1", "--port", port, "--dir", data, "--save", "",
		"--appendonly", "yes", "--appendfsync", "always")
}

type redisLocker struct {
	*redsync.Redsync
	held *redsync.Mutex
}

// redisClient makes go-redis honor redsync's timeouts, and leaves retries to redsync.
func redisClient(_ context.Context, addr string) locker {
	c := redis.NewClient(&redis.Options{Addr: addr, ContextTimeoutEnabled: true, MaxRetries: -1})
	return &redisLocker{Redsync: redsync.New(goredis.NewPool(c))}
}

func (l *redisLocker) acquire(ctx context.Context, key string) (token, result string) {
	l.held = l.NewMutex(key, redsync.WithExpiry(lease))
	if err := l.held.LockContext(ctx); err != nil {
		return "", "indeterminate"
	}
	return l.held.Value(), "granted " + l.held.Value() + " lease 2000"
}

func (l *redisLocker) renew(ctx context.Context) string {
	ok, err := l.held.ExtendContext(ctx)
	return "lease 2000 " + redisResult(ok, "renewed", err)
}

func (l *redisLocker) release(ctx context.Context) string {
	ok, err := l.held.UnlockContext(ctx)
	return "tries 1 " + redisResult(ok, "released", err)
}

// redisResult returns the outcome of a release or renewal. It is not-found if the key is gone or has another value.
func redisResult(ok bool, success string, err error) string {
	switch taken := (*redsync.ErrTaken)(nil); {
	case ok:
		return success
	case errors.As(err, &taken) || errors.Is(err, redsync.ErrLockAlreadyExpired):
		return "not-found"
	}
	return "indeterminate"
}
