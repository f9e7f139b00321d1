package apptest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"ticketing/client"
)

// An app is a program that can run with or without its bug.
type app func(w *World, isBuggy bool) error

func (a app) with(isBuggy bool) func(*World) error {
	return func(w *World) error { return a(w, isBuggy) }
}

var apps = []struct {
	name    string
	options Options
	app     app
}{
	{"payment", Options{}, payment},
	{"transfer", Options{}, transfer},
	{"leader", Options{}, leader(ignoresContext)},
	{"ledger", Options{}, ledger{rounds: 8, lease: 2 * sec}.run},
	{"ledger-short", Options{}, ledger{rounds: 2, lease: 2 * sec}.run},
	{"ledger-long", Options{}, ledger{rounds: 30, lease: 2 * sec}.run},
	{"ledger-hourly", Options{Limit: 24 * time.Hour}, ledger{rounds: 8, lease: 2 * sec, idle: time.Hour}.run},
	{"ledger-long-lease", Options{}, ledger{rounds: 8, lease: 5 * time.Minute}.run},
	{"ledger-noise", Options{}, ledger{rounds: 8, lease: 2 * sec, hasNoise: true}.run},
	{"exporter", Options{NoPauses: true}, exporter},
	{"daemon", Options{}, daemon(client.ErrIndeterminate)},
}

const ms, sec = time.Millisecond, time.Second

var (
	defaults = client.Options{}
	brief    = client.AcquireOptions{Wait: 2 * sec, Lease: 2 * sec}
	errStale = errors.New("stale token")
)

// A store is a fake database. It fences the calls that have a grant, separately for each lock.
type store struct {
	rows    map[string]int
	highest map[string]uint64
}

func newStore() *store { return &store{rows: map[string]int{}, highest: map[string]uint64{}} }

func (s *store) call(p *Process, g *client.Grant, name string, effect func()) error {
	return p.Call(name, func() error {
		if g.Token() < s.highest[g.Key()] {
			return errStale
		}
		s.highest[g.Key()] = g.Token()
		effect()
		return nil
	})
}

func (s *store) get(p *Process, g *client.Grant, row string) (v int, err error) {
	err = s.call(p, g, "get "+row, func() { v = s.rows[row] })
	return v, err
}

func (s *store) put(p *Process, g *client.Grant, row string, v int) error {
	return s.call(p, g, "put "+row, func() { s.rows[row] = v })
}

// sleep waits for d, and reports whether ctx is still alive.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

func nothing(context.Context, *client.Grant) error { return nil }

// replicate starts n processes.
func replicate(w *World, n int, main func(context.Context, *Process) error) {
	for i := range n {
		w.Go(fmt.Sprint("p", i), defaults, main)
	}
}

// A ledger adds to a balance. The bug is a read that is not fenced.
type ledger struct {
	rounds      int
	lease, idle time.Duration
	hasNoise    bool // another lock is in constant use
}

func (l ledger) run(w *World, isBuggy bool) error {
	db, deposits := newStore(), 0
	replicate(w, 3, func(ctx context.Context, p *Process) error {
		deposit := func(_ context.Context, g *client.Grant) error {
			fence := g
			if isBuggy {
				fence = nil
			}
			seen, err := db.get(p, fence, "balance")
			if err != nil {
				return err
			}
			time.Sleep(200 * ms)
			return db.call(p, g, "put balance", func() { db.rows["balance"] = seen + 1; deposits++ })
		}
		for range l.rounds {
			p.Do(ctx, "ledger", client.AcquireOptions{Wait: l.lease, Lease: l.lease}, deposit)
			sleep(ctx, l.idle)
		}
		return nil
	})
	if l.hasNoise {
		p := w.NewProcess("noise", defaults)
		go func() {
			for sleep(w.Context(), 300*ms) {
				p.Do(w.Context(), "other", brief, nothing)
			}
		}()
	}

	w.Wait()
	if db.rows["balance"] != deposits {
		return errors.New("lost update")
	}
	return nil
}

// payment has pools of workers. The bug is to charge again after ErrLeaseExpired.
func payment(w *World, isBuggy bool) error {
	gateway, queue := newStore(), make(chan int, 18)
	for i := range cap(queue) {
		queue <- i
	}
	close(queue)

	work := func(ctx context.Context, p *Process) {
		for i := range queue {
			invoice, wasCalled := fmt.Sprint("invoice", i), false
			charge := func(context.Context, *client.Grant) error {
				wasCalled = true
				time.Sleep(100 * ms)
				return gateway.call(p, nil, "charge "+invoice, func() {
					gateway.rows[invoice]++
					w.Logf("charged %s", invoice)
				})
			}
			for {
				if _, err := p.Do(ctx, fmt.Sprint("customer", i%4), brief, charge); err == nil || wasCalled && !isBuggy {
					break
				}
				if !sleep(ctx, 100*ms) {
					return
				}
			}
		}
	}
	replicate(w, 2, func(ctx context.Context, p *Process) error {
		var pool sync.WaitGroup
		for range 3 {
			pool.Go(func() { work(ctx, p) })
		}
		pool.Wait()
		return nil
	})

	w.Wait()
	for _, invoice := range slices.Sorted(maps.Keys(gateway.rows)) {
		require.Equal(w, 1, gateway.rows[invoice], invoice)
	}
	return nil
}

// transfer fans out with errgroup. The bug is to move money in two writes without a journal.
func transfer(w *World, isBuggy bool) error {
	db, customers := newStore(), []string{"ann", "bob", "cy"}
	replayJournal := func(p *Process, g *client.Grant) error {
		if isBuggy {
			return nil
		}
		n, err := db.get(p, g, g.Key()+".journal")
		if err != nil {
			return err
		}
		return cmp.Or(db.put(p, g, g.Key()+".out", n), db.put(p, g, g.Key()+".in", n))
	}
	move := func(p *Process, g *client.Grant) error {
		if err := replayJournal(p, g); err != nil {
			return err
		}
		out, errOut := db.get(p, g, g.Key()+".out")
		in, errIn := db.get(p, g, g.Key()+".in")
		err := cmp.Or(errOut, errIn)
		if err == nil && !isBuggy {
			err = db.put(p, g, g.Key()+".journal", out+1)
		}
		if err != nil {
			return err
		}
		return cmp.Or(db.put(p, g, g.Key()+".out", out+1), db.put(p, g, g.Key()+".in", in+1))
	}
	replicate(w, 2, func(ctx context.Context, p *Process) error {
		for range 3 {
			group, ctx := errgroup.WithContext(ctx)
			for _, key := range customers {
				group.Go(func() error {
					_, err := p.Do(ctx, key, brief, func(_ context.Context, g *client.Grant) error { return move(p, g) })
					return err
				})
			}
			group.Wait()
		}
		return nil
	})

	w.Wait()
	w.Calm() // After Calm, one attempt must be enough.
	auditor := w.NewProcess("auditor", defaults)
	for _, key := range customers {
		_, err := auditor.Do(w.Context(), key, brief,
			func(_ context.Context, g *client.Grant) error { return replayJournal(auditor, g) })
		require.NoError(w, err)
		require.Equal(w, db.rows[key+".out"], db.rows[key+".in"], key)
	}
	return nil
}

// The bugs of a leader.
const (
	ignoresContext = iota
	trustsDeadline // It does not count the lease from its call, although a grant can be slow to arrive.
)

// leader has tickers that coincide, and a feed without fencing. A deposed leader may publish the message that it had
// already sent, but no second one.
func leader(bug int) app {
	return func(w *World, isBuggy bool) error {
		feed, newest := newStore(), uint64(0)
		term := func(ctx context.Context, p *Process) {
			if !isBuggy {
				var cancel func()
				ctx, cancel = context.WithTimeout(ctx, brief.Lease)
				defer cancel()
			}
			p.Do(ctx, "leader", brief, func(ctx context.Context, g *client.Grant) error {
				late, tick := 0, time.Tick(250*ms)
				for batch := 0; batch < 4 && (isBuggy && bug == ignoresContext || ctx.Err() == nil); batch++ {
					feed.call(p, nil, "publish", func() {
						if newest = max(newest, g.Token()); g.Token() < newest {
							late++
						}
						if late > 1 {
							w.Errorf("a deposed leader published %d times", late)
						}
					})
					<-tick
				}
				return nil
			})
		}
		replicate(w, 3, func(ctx context.Context, p *Process) error {
			time.Sleep(time.Until(time.Now().Truncate(sec).Add(sec))) // on the second, like cron
			campaign := time.Tick(sec)
			for range 4 {
				<-campaign
				term(ctx, p)
			}
			return nil
		})
		w.Wait()
		return nil
	}
}

// recovery finishes the moves that an earlier holder left in the journal. The bug is that it then clears the journal
// first, so it takes two faults: one in a move, and one in that move's recovery.
func recovery(w *World, isBuggy bool) error {
	db := newStore()
	apply := func(p *Process, g *client.Grant, n int, clearsFirst bool) error {
		rows := []string{"out", "in", "applied"}
		if clearsFirst {
			rows = []string{"applied", "out", "in"}
		}
		for _, row := range rows {
			if err := db.put(p, g, row, n); err != nil {
				return err
			}
		}
		return nil
	}
	move := func(p *Process, g *client.Grant) error {
		var n, applied int
		err := db.call(p, g, "open", func() {
			if n, applied = db.rows["journal"], db.rows["applied"]; applied == n {
				require.Equal(w, db.rows["out"], db.rows["in"])
				db.rows["journal"]++
			}
		})
		switch {
		case err != nil:
			return err
		case applied < n:
			return apply(p, g, n, isBuggy)
		}
		return apply(p, g, n+1, false)
	}
	replicate(w, 3, func(ctx context.Context, p *Process) error {
		for range 10 {
			p.Do(ctx, "books", client.AcquireOptions{Wait: time.Minute, Lease: sec},
				func(_ context.Context, g *client.Grant) error { return move(p, g) })
		}
		return nil
	})
	w.Wait()
	return nil
}

// migration runs once at startup. The bug is to record it in a call of its own.
func migration(w *World, isBuggy bool) error {
	db := newStore()
	replicate(w, 2, func(ctx context.Context, p *Process) error {
		migrate := func(_ context.Context, g *client.Grant) error {
			if version, err := db.get(p, g, "version"); err != nil || version == 1 {
				return err
			}
			if !isBuggy {
				return db.call(p, g, "migrate", func() { db.rows["columns"]++; db.rows["version"] = 1 })
			}
			if err := db.call(p, g, "migrate", func() { db.rows["columns"]++ }); err != nil {
				return err
			}
			return db.put(p, g, "version", 1)
		}
		for { // It ignores ctx, as a program may that is only ever killed.
			if _, err := p.Do(ctx, "schema", brief, migrate); err == nil {
				return nil
			}
		}
	})
	w.Wait()
	require.Equal(w, 1, db.rows["columns"])
	return nil
}

// exporter writes to a store without fencing until its deadline, which is safe without pauses. The bug is to go on
// after an error from Acquire.
func exporter(w *World, isBuggy bool) error {
	var term, newest int
	replicate(w, 3, func(ctx context.Context, p *Process) error {
		for range 3 {
			g, ok, err := p.Acquire(ctx, "export", client.AcquireOptions{Wait: time.Minute, Lease: sec})
			deadline := g.Deadline()
			if isBuggy && err != nil {
				deadline = time.Now().Add(sec)
			} else if !ok {
				continue
			}

			mine := 0
			for _, left := range []time.Duration{time.Until(deadline), 100 * ms, 1} {
				time.Sleep(time.Until(deadline) - left)
				if time.Now().Before(deadline) {
					p.Call("append", func() error {
						if mine == 0 {
							term++
							mine = term
						}
						newest = max(newest, mine)
						require.Equal(w, newest, mine, "two exports are interleaved")
						return nil
					})
				}
			}
			g.Release(ctx)
		}
		return nil
	})
	w.Wait()
	return nil
}

// daemon must be working again after the faults. The bug is to stop for good at the given error.
func daemon(fatal error) app {
	return func(w *World, isBuggy bool) error {
		beats := map[string]int{}
		for _, name := range []string{"east", "west"} {
			w.Go(name, defaults, func(ctx context.Context, p *Process) error {
				beat := func(context.Context, *client.Grant) error {
					time.Sleep(300 * ms)
					return p.Call("beat", func() error { beats[name]++; return nil })
				}
				for sleep(ctx, 100*ms) {
					_, err := client.Retry{}.Do(ctx, p.Client, "beat", brief, beat)
					if isBuggy && errors.Is(err, fatal) {
						break
					}
				}
				return nil
			})
		}

		time.Sleep(10 * sec)
		w.Calm()
		auditor := w.NewProcess("auditor", defaults)
		auditor.Call("reset", func() error { clear(beats); return nil })
		time.Sleep(5 * sec)
		return auditor.Call("audit", func() error {
			require.Len(w, beats, 2, "a daemon has not recovered")
			return nil
		})
	}
}
