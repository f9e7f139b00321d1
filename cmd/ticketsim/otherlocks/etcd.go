package main

import (
	"context"
	"fmt"
	"os/exec"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

func etcdServer(data, addr string) *exec.Cmd {
	url := "http://" + addr
	peers := "http://127.0.0.1:0" // there is no other member
	return exec.Command("etcd", "--data-dir", data, "--listen-client-urls", url, "--advertise-client-urls", url,
		"--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers, "--initial-cluster", "default="+peers)
}

type etcdLocker struct {
	*clientv3.Client
	session *concurrency.Session // shared by all locks of this caller
	held    *concurrency.Mutex
	grants  int64
}

func etcdClient(ctx context.Context, addr string) locker {
	c, err := clientv3.New(clientv3.Config{Context: ctx, Endpoints: []string{addr}, DialTimeout: lease,
		DialKeepAliveTime: 5 * lease, DialKeepAliveTimeout: lease})
	if err != nil {
		panic(err)
	}
	return &etcdLocker{Client: c}
}

func (l *etcdLocker) acquire(ctx context.Context, key string) (token, result string) {
	if l.session == nil || l.session.Ctx().Err() != nil {
		s, err := concurrency.NewSession(l.Client, concurrency.WithTTL(int(lease.Seconds())))
		if err != nil {
			return "", "indeterminate"
		}
		l.session = s
	}
	l.held = concurrency.NewMutex(l.session, key)
	if l.held.Lock(ctx) != nil {
		return "", "indeterminate"
	}

	// The revision is the fencing token. After a failed Unlock the session may get the same revision again, so a
	// counter in the low bits keeps tokens unique.
	owner := l.held.IsOwner()
	l.grants++
	token = fmt.Sprint(owner.GetCompare().GetCreateRevision()<<20 + l.grants)
	return token, "granted " + token + " lease unknown"
}

// renew shows that the session is alive. The session also renews itself.
func (l *etcdLocker) renew(ctx context.Context) string {
	alive, err := l.KeepAliveOnce(ctx, l.session.Lease())
	if err != nil {
		return "lease 2000 indeterminate"
	}
	return fmt.Sprintf("lease %d renewed", alive.TTL*1000)
}

// release records what Unlock promises: this caller no longer holds the lock. It may have been lost before.
func (l *etcdLocker) release(ctx context.Context) string {
	if l.held.Unlock(ctx) != nil {
		return "tries 2 indeterminate"
	}
	return "tries 2 not-found"
}
