package live

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/checker"
	"ticketing/client"
	"ticketing/client/clienttest"
	"ticketing/model"
	"ticketing/sim/simtest/long"
)

// inBubble runs a test in virtual time, with a service in memory and the options for a run of 3 seconds against it.
func inBubble(t *testing.T, name string, nodes int, test func(*testing.T, *clienttest.Server, Options)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			server := clienttest.New(clienttest.Options{Nodes: nodes})
			defer server.Close()
			o := Options{Client: server.ClientOptions(), Duration: 3 * time.Second, OpsMax: 10_000, Callers: 4, Keys: 4}
			o.Client.Grace = 0 // the default, since virtual time knows no load
			test(t, server, o)
		})
	})
}

func freeze(s *clienttest.Server) { s.SetStall(0, clienttest.BeforeChallenge) }

func depose(s *clienttest.Server) { s.SetLeader(-1) }

// lastReply returns the time from the start of a run to its last reply, or 0 if there was none.
func lastReply(ops []model.Op) (last time.Duration) {
	for _, op := range ops {
		if op.Outcome != model.NotSent && op.Outcome != model.Indeterminate {
			last = max(last, time.Duration(op.Return.At))
		}
	}
	return last
}

func TestOutage(t *testing.T) {
	deaths := []struct {
		name string
		die  func(*clienttest.Server)
		want error
	}{
		{"ends", (*clienttest.Server).Close, client.ErrConnection},
		{"freezes", freeze, context.DeadlineExceeded},
		{"only shakes hands", func(s *clienttest.Server) { s.SetStall(0, clienttest.AfterHandshake) }, nil},
		{"loses its leader", depose, client.ErrNoLeader},
	}
	runs := []struct {
		name   string
		diesAt time.Duration
		change func(*Options)
	}{
		{"early", 50 * time.Millisecond, func(*Options) {}},
		{"just before the end", 2999 * time.Millisecond, func(*Options) {}},
		{"with one caller and faults", time.Second, func(o *Options) { o.Callers, o.Proxy = 1, true }},
	}
	for _, death := range deaths {
		for _, run := range runs {
			inBubble(t, death.name+" "+run.name, 1, func(t *testing.T, server *clienttest.Server, o Options) {
				run.change(&o)
				began := time.Now()
				time.AfterFunc(run.diesAt, func() { death.die(server) })
				r, err := Run(t.Context(), o)
				require.NoError(t, err)
				require.Less(t, time.Since(began), o.Duration+6*time.Second)

				require.NotNil(t, r.Outage)
				require.Error(t, r.Outage.Err)
				if death.want != nil {
					require.ErrorIs(t, r.Outage.Err, death.want)
				}
				require.Equal(t, lastReply(r.History.Ops), r.Outage.After)
				if r.Outage.After > 0 { // In rare runs, no call gets a reply before the outage.
					require.WithinDuration(t, began.Add(r.Outage.After), r.Outage.LastReply, time.Millisecond)
				}
				require.Equal(t, checker.Pass, checker.Check(r.History).Verdict)
			})
		}
	}
}

func TestOutageAtOtherEnds(t *testing.T) {
	inBubble(t, "OpsMax", 1, func(t *testing.T, server *clienttest.Server, o Options) {
		o.Duration = time.Hour
		o.OpsMax = 100
		time.AfterFunc(20*time.Millisecond, server.Close)
		r, err := Run(t.Context(), o)
		require.NoError(t, err)
		require.NotNil(t, r.Outage)
		require.LessOrEqual(t, r.Outage.After, 20*time.Millisecond)
	})

	// Many callers wait for one key, so their last calls are still open when the service has answered the probe.
	inBubble(t, "freeze during the last calls", 1, func(t *testing.T, server *clienttest.Server, o Options) {
		o.Callers, o.Keys, o.Duration = 64, 1, 10*time.Millisecond
		time.AfterFunc(15*time.Millisecond, func() { freeze(server) })
		r, err := Run(t.Context(), o)
		require.NoError(t, err)
		require.NotNil(t, r.Outage)
	})

	inBubble(t, "interrupt", 1, func(t *testing.T, server *clienttest.Server, o Options) {
		time.AfterFunc(100*time.Millisecond, func() { freeze(server) })
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		defer cancel()
		began := time.Now()
		r, err := Run(ctx, o)
		require.NoError(t, err)
		require.NotNil(t, r.Outage)
		require.Less(t, time.Since(began), 3*time.Second)
	})
}

func TestNoOutage(t *testing.T) {
	recovers := func(at time.Duration) func(*clienttest.Server, *Options) {
		return func(s *clienttest.Server, _ *Options) {
			time.AfterFunc(100*time.Millisecond, func() { depose(s) })
			time.AfterFunc(at, func() { s.SetLeader(1) })
		}
	}
	for name, prepare := range map[string]func(*clienttest.Server, *Options){
		"short run":                  func(_ *clienttest.Server, o *Options) { o.Duration = time.Microsecond },
		"recovery before the end":    recovers(2500 * time.Millisecond),
		"election that spans an end": recovers(6 * time.Second),
		"full service": func(s *clienttest.Server, _ *Options) {
			time.AfterFunc(2900*time.Millisecond, func() { s.SetFull(true) })
		},
		"two frozen nodes before the leader": func(s *clienttest.Server, o *Options) {
			o.Duration = 100 * time.Millisecond
			time.AfterFunc(50*time.Millisecond, func() {
				s.SetStall(0, clienttest.BeforeChallenge)
				s.SetStall(1, clienttest.BeforeChallenge)
				s.SetLeader(2)
			})
		},
	} {
		inBubble(t, name, 3, func(t *testing.T, server *clienttest.Server, o Options) {
			prepare(server, &o)
			r, err := Run(t.Context(), o)
			require.NoError(t, err)
			require.Nil(t, r.Outage)
		})
	}
}

// A half-open connection silences a lone caller for seconds, in some seeds until the end of the run.
func TestFaultsAreNoOutage(t *testing.T) {
	for seed := range long.N[uint64](5, 200) {
		inBubble(t, "", 1, func(t *testing.T, _ *clienttest.Server, o Options) {
			o.Proxy = true
			o.Callers = 1
			o.Seed = seed
			r, err := Run(t.Context(), o)
			require.NoError(t, err)
			require.Nil(t, r.Outage)
		})
	}
}

func TestInvalidOptions(t *testing.T) {
	_, err := Run(t.Context(), Options{Duration: time.Second, OpsMax: 1, Callers: 1})
	require.ErrorContains(t, err, "must be positive")
}
