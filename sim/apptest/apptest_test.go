package apptest

import (
	"cmp"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client"
	"ticketing/sim/simtest/long"
)

var seedsFlag = flag.Uint64("seeds", 0, "number of seeds for each app, instead of each test's default")

func seeds(few, many uint64) uint64 { return cmp.Or(*seedsFlag, long.N(few, many)) }

// eachApp calls test with every app, with or without its bug.
func eachApp(t *testing.T, isBuggy bool, test func(t *testing.T, s subject)) {
	for _, a := range apps {
		t.Run(a.name, func(t *testing.T) {
			t.Parallel()
			test(t, subject{t: t, options: a.options, program: a.app.with(isBuggy)})
		})
	}
}

func TestCorrectAppsPass(t *testing.T) {
	eachApp(t, false, func(t *testing.T, s subject) {
		s.options.Seeds = seeds(30, 150)
		Run(t, s.options, s.program)
	})
}

// A share of a few seeds would depend on luck, so only many seeds are held to the rate.
func TestBugsAreFoundAndShrunk(t *testing.T) {
	eachApp(t, true, func(t *testing.T, s subject) {
		var found, faults uint64
		for ; s.seed < cmp.Or(*seedsFlag, seedsDefault) && (*seedsFlag > 0 || found < long.N[uint64](1, 5)); s.seed++ {
			if r := s.runSeed(); r.failure != "" {
				shrunk := s.shrink(r)
				require.NotEmpty(t, shrunk.injected, "the bug needs a fault")
				require.LessOrEqual(t, len(shrunk.injected), len(r.injected))
				found, faults = found+1, faults+uint64(len(shrunk.injected))
			}
		}
		t.Logf("%d of %d seeds failed, and shrank to %d faults in all", found, s.seed, faults)
		require.Positive(t, found)
		if found >= 5 {
			require.LessOrEqual(t, faults, 2*found)
		}
		if s.seed >= 1000 {
			require.GreaterOrEqual(t, found, s.seed/10)
		}
	})
}

// history returns r's events, without their order within an instant.
func history(r result) (lines []string) {
	for _, e := range r.timeline.events {
		lines = append(lines, fmt.Sprint(int64(e.at), " ", e.text, e.token))
	}
	slices.Sort(lines)
	return lines
}

// Run this test with -cpu 1,4 and with -race too. The scheduler can make any seed differ, so few seeds prove little.
func TestSeedsRepeat(t *testing.T) {
	eachApp(t, true, func(t *testing.T, s subject) {
		var otherVerdicts, otherHistories uint64
		for s.seed = range seeds(4, 10) {
			first, sameVerdict, sameHistory := s.runSeed(), true, true
			for range 9 {
				r := s.runSeed()
				sameVerdict = sameVerdict && (r.failure == "") == (first.failure == "")
				sameHistory = sameHistory && slices.Equal(history(r), history(first))
			}
			if !sameVerdict {
				otherVerdicts++
			}
			if !sameHistory {
				otherHistories++
			}
		}
		n := seeds(4, 10)
		t.Logf("of %d seeds, %d changed their verdict, and %d their history", n, otherVerdicts, otherHistories)
		require.LessOrEqual(t, otherVerdicts, max(1, n/100))
		require.LessOrEqual(t, otherHistories, max(1, n/20))
	})
}

// only returns a nemesis that injects one kind of fault.
func only(k kind, seed uint64) nemesis {
	p := newPlanner(seed, false)
	p.kinds = []kind{k}
	return nemesis{planner: p}
}

func TestEachFaultAloneRevealsABug(t *testing.T) {
	victims := [len(kinds)]app{
		overtake:     ledger{rounds: 8, lease: 2 * sec}.run,
		pause:        payment,
		crash:        migration,
		lostReply:    daemon(client.ErrIndeterminate),
		slowReply:    leader(trustsDeadline),
		partition:    daemon(client.ErrNotSent),
		leaderChange: daemon(client.ErrIndeterminate),
		outage:       daemon(client.ErrNotSent),
		overload:     daemon(client.ErrBusy),
	}
	for k, victim := range victims {
		t.Run(kinds[k].name, func(t *testing.T) {
			t.Parallel()
			for seed := range uint64(2000) {
				s := subject{t: t, seed: seed, program: victim.with(true)}
				if s.runUnder(only(kind(k), seed)).failure != "" {
					require.Empty(t, s.run(nil).failure, "without faults")
					s.program = victim.with(false)
					require.Empty(t, s.runUnder(only(kind(k), seed)).failure, "without the bug")
					return
				}
			}
			t.Fatal("no seed failed")
		})
	}
}

// Tokens increase, a key has one holder, and no lease ends early.
func TestServiceKeepsItsAssumptions(t *testing.T) {
	expiries := 0
	for seed := range seeds(30, 200) {
		granted, highest := map[string]time.Duration{}, uint64(0)
		for _, e := range (subject{t: t, seed: seed, program: app(payment).with(false)}).runSeed().timeline.events {
			if e.token != 0 {
				require.Greater(t, e.token, highest)
				require.NotContains(t, granted, e.key)
				granted[e.key], highest = e.at, e.token
			} else if e.role == expiryLine {
				require.GreaterOrEqual(t, e.at-granted[e.key], brief.Lease)
				delete(granted, e.key)
				expiries++
			} else if e.role == plainLine && strings.Contains(e.text, " releases ") {
				delete(granted, e.key)
			}
		}
	}
	require.Positive(t, expiries)
}

func TestNoGoroutineRemains(t *testing.T) {
	for _, a := range apps {
		for seed := range seeds(6, 30) {
			var bubble string
			s := subject{t: t, options: a.options, seed: seed, program: func(w *World) error {
				bubble = currentGoroutine().bubble
				return a.app(w, seed%2 == 0)
			}}
			s.runSeed()
			require.NotEmpty(t, bubble)
			require.Empty(t, goroutinesOf(bubble, allGoroutines()), "%s, seed %d", a.name, seed)
		}
	}
}

func TestRareWorkMeetsFaultsHoweverLate(t *testing.T) {
	const seeds = 200
	for _, polls := range []int{0, 10_000} {
		duringPolls, duringJob := 0, 0
		for seed := range uint64(seeds) {
			p, step := newPlanner(seed, false), 0
			visit := func(name string, faults *int) {
				step++
				if _, isDue := p.draw(point{beforeCall, name}, step); isDue {
					*faults++
				}
			}
			for range polls {
				visit("poll", &duringPolls)
			}
			for _, name := range []string{"read", "compute", "write"} {
				visit(name, &duringJob)
			}
		}
		require.Greater(t, duringJob, seeds/5, polls)
		require.Less(t, duringPolls, 30*seeds, polls)
	}
}

func BenchmarkRun(b *testing.B) {
	for _, a := range apps {
		b.Run(a.name, func(b *testing.B) {
			// A bubble needs a testing.T, which a benchmark can get only from a test run of its own.
			var seed uint64
			testing.RunTests(func(_, _ string) (bool, error) { return true, nil }, []testing.InternalTest{{
				Name: a.name,
				F: func(t *testing.T) {
					for ; seed < uint64(b.N); seed++ {
						subject{t: t, options: a.options, seed: seed, program: a.app.with(false)}.runSeed()
					}
				},
			}})
		})
	}
}
