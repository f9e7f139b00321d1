package client_test

import (
	"context"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client"
	"ticketing/client/clienttest"
)

// Wherever the Trace hook leaves its goroutine, no lock is left to its lease, and Close has nothing to wait for.
func TestTraceThatPanicsLeavesNoLock(t *testing.T) {
	calls := map[string]func(*client.Client){
		"Do": func(c *client.Client) {
			c.Do(background, "k", minute, func(context.Context, *client.Grant) error { return nil })
		},
		"Acquire": func(c *client.Client) {
			if g, ok, _ := c.Acquire(background, "k", minute); ok {
				g.Release(background)
			}
		},
	}
	exits := map[string]func(){"panic": func() { panic("in the hook") }, "Goexit": runtime.Goexit}

	for method, call := range calls {
		for how, exit := range exits {
			for _, place := range []string{"acquire starts", "acquire ends", "release starts", "release ends"} {
				reach := func(here string) {
					if here == place {
						exit()
					}
				}
				traced := func(o *client.Options) {
					o.Trace = func(_ context.Context, op, _ string) func(string, error) {
						reach(op + " starts")
						return func(string, error) { reach(op + " ends") }
					}
				}
				t.Run(method+"/"+how+"/"+place, func(t *testing.T) {
					inBubble(t, traced, func(t *testing.T, s *clienttest.Server, c *client.Client) {
						var recovered any
						var caller sync.WaitGroup
						caller.Go(func() {
							defer func() { recovered = recover() }()
							call(c)
						})
						caller.Wait()

						require.Equal(t, how == "panic", recovered != nil, "a panic reaches the caller")
						require.Zero(t, s.Status().Locks)
						require.NoError(t, c.Close(background))
					})
				})
			}
		}
	}
}

// A release that is held up until another has got its reply is not sent, so it cannot fail during Close either.
func TestReleaseOfEndedGrantIsNotSent(t *testing.T) {
	type slowKey struct{}
	slow := func(o *client.Options) {
		o.Trace = func(ctx context.Context, _, _ string) func(string, error) {
			if ctx.Value(slowKey{}) != nil {
				time.Sleep(time.Second)
			}
			return nil
		}
	}
	inBubble(t, slow, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
		g := acquire(t, c, "k")
		late := make(chan client.Ending)
		go func() {
			ending, _ := g.Release(context.WithValue(background, slowKey{}, true))
			late <- ending
		}()
		synctest.Wait()

		release(t, g, client.Released)
		require.Equal(t, client.Released, <-late)
		require.Zero(t, c.Stats().NotFound)
	})
}
