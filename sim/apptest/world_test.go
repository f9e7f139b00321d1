package apptest

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log"
	"math"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ticketing/client"
)

func runWith(t *testing.T, program func(*World) error, faults ...fault) result {
	return subject{t: t, program: program}.run(faults)
}

// at returns a fault that waits for the given point.
func at(k kind, s stage, name string) fault { return fault{kind: k, only: point{s, name}} }

func noEffect() error { return nil }

func TestCrash(t *testing.T) {
	for details := range uint64(16) { // Some crashes leave the connection open.
		s, wantEffects := beforeCall, 1
		if details%2 == 1 {
			s, wantEffects = afterCall, 2
		}
		var errs []error
		effects := 0
		r := runWith(t, func(w *World) error {
			w.Go("p", defaults, func(ctx context.Context, p *Process) error {
				_, err := p.Do(ctx, "key", client.AcquireOptions{Wait: time.Hour, Lease: time.Minute},
					func(context.Context, *client.Grant) error {
						err := p.Call("write", func() error { effects++; return nil })
						errs = append(errs, err, context.Cause(ctx))
						return err
					})
				return err
			})
			w.Wait()
			return nil
		}, fault{kind: crash, only: point{s, "write"}, details: details})

		require.Empty(t, r.failure)
		require.Equal(t, []error{ErrCrashed, ErrCrashed, nil, nil}, errs)
		require.Equal(t, wantEffects, effects)
		require.Equal(t, 1, r.expiries, "a crashed process releases nothing")
	}
}

// Each way to fail counts in a live process, and not in one that has crashed.
func TestFailuresOfAProcess(t *testing.T) {
	for want, fail := range map[string]func(w *World) error{
		"p: returned":                          func(*World) error { return errors.New("returned") },
		"p: panic: boom\n    at world_test.go": func(*World) error { panic(errors.New("boom")) },
		"Not equal":                            func(w *World) error { require.Equal(w, 1, 2); return nil },
		"Should be true":                       func(w *World) error { go assert.True(w, false); return nil },
		"without a message\n    at world_test": func(w *World) error { w.Fail(); return nil },
		"1 and 2":                              func(w *World) error { w.Fatal(1, "and", 2); return nil },
	} {
		program := func(w *World) error {
			var starts atomic.Int32
			w.Go("p", defaults, func(_ context.Context, p *Process) error {
				if p.Call("write", noEffect); starts.Add(1) > 1 {
					return nil
				}
				return fail(w)
			})
			w.Wait()
			time.Sleep(sec)
			return nil
		}
		failure := runWith(t, program).failure
		require.Contains(t, failure, want)
		require.NotContains(t, failure, "process.go")
		require.Empty(t, runWith(t, program, at(crash, beforeCall, "write")).failure, want)
	}
}

func TestBugInShutdownFails(t *testing.T) {
	for want, bug := range map[string]func(){
		"p: panic: boom":                 func() { panic("boom") },
		"p: panic: close of nil channel": func() { close(chan int(nil)) },
	} {
		r := runWith(t, func(w *World) error {
			w.Go("p", defaults, func(ctx context.Context, _ *Process) error { <-ctx.Done(); bug(); return nil })
			time.Sleep(sec)
			return nil
		})
		require.Contains(t, r.failure, want)
	}
}

func TestProcessCrashesAfterMainHasReturned(t *testing.T) {
	var starts atomic.Int32
	r := runWith(t, func(w *World) error {
		w.Go("p", defaults, func(_ context.Context, p *Process) error {
			starts.Add(1)
			go p.Call("write", noEffect)
			return nil
		})
		time.Sleep(sec)
		w.Wait()
		return nil
	}, at(crash, afterCall, "write"))
	require.Empty(t, r.failure)
	require.EqualValues(t, 2, starts.Load())
}

func TestForgottenWaitFails(t *testing.T) {
	r := runWith(t, func(w *World) error {
		w.NewProcess("setup", defaults).Do(w.Context(), "key", brief, nothing)
		w.Go("p", defaults, func(context.Context, *Process) error { return nil })
		return nil
	})
	require.Contains(t, r.failure, "returned before its processes began")
}

// A scheduler may start one more job just as the program ends.
func TestLastProcessNeedNotBegin(t *testing.T) {
	r := runWith(t, func(w *World) error {
		for range 3 {
			time.Sleep(time.Minute)
			w.Go("job", defaults, func(context.Context, *Process) error { return nil })
		}
		return nil
	})
	require.Empty(t, r.failure)
}

// A program that is only ever killed need not watch its context.
func TestEndlessRetriesEndWithTheRun(t *testing.T) {
	var bubble string
	var attempts atomic.Int32
	r := runWith(t, func(w *World) error {
		bubble = currentGoroutine().bubble
		w.Go("p", defaults, func(ctx context.Context, p *Process) error {
			for {
				attempts.Add(1)
				if _, err := p.Do(ctx, "key", brief, nothing); err == nil {
					time.Sleep(time.Minute)
				}
			}
		})
		time.Sleep(5 * time.Minute)
		return nil
	}, at(crash, beforeAcquire, "key"))

	require.Empty(t, r.failure)
	require.Less(t, attempts.Load(), int32(100))
	require.Empty(t, goroutinesOf(bubble, allGoroutines()))
}

func TestLeakedGoroutineIsNoFailure(t *testing.T) {
	require.Empty(t, runWith(t, func(*World) error { go func() { select {} }(); return nil }).failure)
}

func TestCleanupsRunAfterTheContextEndsAndCanFail(t *testing.T) {
	var order []string
	r := runWith(t, func(w *World) error {
		w.Cleanup(func() { order = append(order, "first") })
		w.Cleanup(func() {
			order = append(order, fmt.Sprint(w.Context().Err()))
			w.Fatal("an expectation was not met")
		})
		return nil
	})
	require.Equal(t, []string{"context canceled", "first"}, order)
	require.Equal(t, "an expectation was not met", r.failure)

	r = runWith(t, func(w *World) error { w.Cleanup(func() { select {} }); return nil })
	require.Contains(t, r.failure, "still running")
}

func TestProcessKeepsItsOptions(t *testing.T) {
	var outcomes []string
	o := client.Options{Addrs: []string{"real:1"}, Secret: "real", TLS: &tls.Config{}, MaxAcquires: 1}
	o.Trace = func(_ context.Context, op, _ string) func(string, error) {
		return func(outcome string, _ error) { outcomes = append(outcomes, op+" "+outcome) }
	}
	r := runWith(t, func(w *World) error {
		p := w.NewProcess("p", o)
		p.Acquire(w.Context(), "key", client.AcquireOptions{Lease: time.Hour})
		ctx, cancel := context.WithTimeout(w.Context(), 100*ms)
		defer cancel()
		p.Acquire(ctx, "key", brief)
		_, _, err := p.Acquire(w.Context(), "key", brief)
		require.ErrorIs(w, err, client.ErrFull)
		return nil
	})
	require.Empty(t, r.failure)
	require.Equal(t, []string{"acquire granted", "acquire indeterminate", "acquire not-sent"}, outcomes)

	r = runWith(t, func(w *World) error { w.NewProcess("p", client.Options{Grace: 5}); return nil })
	require.Contains(t, r.failure, "p: client: Options.Grace")
}

// Calm waits for a lock that a fault stranded, but a lock that the program forgot still shows.
func TestCalm(t *testing.T) {
	for _, forgets := range []bool{false, true} {
		r := runWith(t, func(w *World) error {
			p := w.NewProcess("p", defaults)
			long := client.AcquireOptions{Lease: time.Hour}
			if _, _, err := p.Acquire(w.Context(), "stranded", long); !errors.Is(err, client.ErrIndeterminate) {
				return fmt.Errorf("the grant was not lost: %v", err)
			}
			time.Sleep(time.Minute)
			if forgets {
				p.Acquire(w.Context(), "forgotten", client.AcquireOptions{Lease: 2 * time.Hour})
			}

			w.Calm()
			_, errStranded := p.Do(w.Context(), "stranded", brief, nothing)
			_, errForgotten := p.Do(w.Context(), "forgotten", brief, nothing)
			return errors.Join(errStranded, errForgotten, p.Call("late", noEffect))
		}, at(lostReply, atGrant, "stranded"), at(pause, beforeCall, "late"))

		require.Len(t, r.injected, 1)
		require.NotContains(t, r.failure, "stranded")
		require.Equal(t, forgets, r.failure != "", r.failure)
	}
}

func TestOneAttemptIsEnoughAfterCalm(t *testing.T) {
	long := client.AcquireOptions{Lease: time.Hour}
	Run(t, Options{Seeds: seeds(100, 1000), Limit: math.MaxInt64}, func(w *World) error {
		replicate(w, 2, func(ctx context.Context, p *Process) error {
			for range 3 {
				p.Do(ctx, "key", long, nothing)
				time.Sleep(10 * ms)
			}
			return nil
		})
		w.Wait()
		w.Calm()
		_, err := w.NewProcess("auditor", defaults).Do(w.Context(), "key", long, nothing)
		return err
	})
}

func TestLimitCountsFromTheLastFault(t *testing.T) {
	s := subject{t: t, options: Options{Limit: 3 * sec}}
	for idle, want := range map[time.Duration]bool{2 * sec: false, 4 * sec: true} {
		s.program = func(w *World) error {
			p := w.NewProcess("p", defaults)
			p.Acquire(w.Context(), "key", brief)
			p.Call("put", noEffect)
			time.Sleep(idle)
			return nil
		}
		r := s.run([]fault{at(overtake, beforeCall, "put")}) // Nobody comes, so it lasts for several leases.
		require.Zero(t, r.overtaken)
		require.Equal(t, want, strings.Contains(r.failure, "after 3s without a fault"), r.failure)
	}
}

func TestOvertakeEndsAfterTheHoldersOwnKey(t *testing.T) {
	r := runWith(t, func(w *World) error {
		for i, key := range []string{"mine", "other", "mine"} {
			w.Go(fmt.Sprint("p", i), defaults, func(ctx context.Context, p *Process) error {
				time.Sleep(time.Duration(i) * sec * 3 / 2)
				p.Do(ctx, key, brief, func(context.Context, *client.Grant) error {
					for range 20 {
						p.Call(p.name, noEffect)
					}
					return nil
				})
				return nil
			})
		}
		w.Wait()
		return nil
	}, at(overtake, beforeCall, "p0"))
	require.Equal(t, 1, r.overtaken)
	require.Regexp(t, `(?s)"mine" expires.*p2 is granted "mine".*p0 resumes.*p2 calls`, r.timeline.String())
}

// Otherwise the scheduler, and not the seed, would decide which caller goes first.
func TestRequestsThatEndTogetherReturnApart(t *testing.T) {
	r := runWith(t, func(w *World) error {
		p, ends := w.NewProcess("p", defaults), make(chan time.Time)
		p.Acquire(w.Context(), "key", brief)
		ctx, cancel := context.WithTimeout(w.Context(), 100*ms)
		defer cancel()
		for range 2 {
			go func() { p.Acquire(ctx, "key", brief); ends <- time.Now() }()
		}
		require.NotEqual(w, <-ends, <-ends)
		return nil
	})
	require.Empty(t, r.failure)
}

func TestLogLinesJoinTheTimeline(t *testing.T) {
	r := runWith(t, func(w *World) error {
		w.Log("a", 1)
		time.Sleep(sec)
		w.Logf("b%d\nc", 2)
		log.New(w.Output(), "", 0).Print("100%")
		w.Error("failed")
		w.Log("too late")
		return nil
	})
	require.Equal(t, `     #  time (s)  event
     1     0.000  log: a 1
     2     1.000  log: b2
     3     1.000  log: c
     4     1.000  log: 100%
`, r.timeline.String())
}
