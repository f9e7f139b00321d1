package cluster_test

import (
	"context"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"ticketing/client"
	"ticketing/client/clienttest"
	"ticketing/sim/adapter/core"
	"ticketing/sim/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/scenario"
)

// BenchmarkAgainstSynctest runs each workload both in the simulator and as goroutines under testing/synctest. The
// metric "speedup" is the ratio of their throughputs.
func BenchmarkAgainstSynctest(b *testing.B) {
	scenario, _ := scenario.Find("calm") // without faults
	c := newCluster(false)
	var src choice.Seeded
	var simulated, goroutines time.Duration
	seed := uint64(0)
	for b.Loop() {
		src.Reset(seed % 100)
		p := scenario.Draw(&src, core.Default)
		began := time.Now()
		for c.Reset(&p, &src); c.Steps() < p.StepsMax && c.Step(); {
		}
		simulated += time.Since(began)
		began = time.Now()
		inTest(b, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { runGoroutines(t, &p, seed) }) })
		goroutines += time.Since(began)
		seed++
	}
	b.ReportMetric(float64(seed)/simulated.Seconds(), "simulated/s")
	b.ReportMetric(float64(seed)/goroutines.Seconds(), "synctest/s")
	b.ReportMetric(goroutines.Seconds()/simulated.Seconds(), "speedup")
}

// inTest calls f with a *testing.T, which synctest requires.
func inTest(b *testing.B, f func(t *testing.T)) {
	all := func(_, _ string) (bool, error) { return true, nil }
	if !testing.RunTests(all, []testing.InternalTest{{Name: "run", F: f}}) {
		b.Fatal("the run failed")
	}
}

// runGoroutines runs the workload of p with real clients against package clienttest.
func runGoroutines(t *testing.T, p *cluster.Params, seed uint64) {
	s := clienttest.New(clienttest.Options{Nodes: p.Nodes})
	defer s.Close()
	s.Network.SetFaults(clienttest.Faults{Seed: seed, DelayMax: 5 * time.Millisecond})
	var running sync.WaitGroup
	for range p.Clients {
		c, err := client.New(s.ClientOptions())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close(context.Background())
		for range p.Callers {
			random := rand.New(rand.NewPCG(seed, rand.Uint64()))
			running.Go(func() { call(t, c, p, random) })
		}
	}
	running.Wait()
}

// call runs the rounds of one caller.
func call(t *testing.T, c *client.Client, p *cluster.Params, random *rand.Rand) {
	within := func(w cluster.Window) time.Duration {
		return time.Duration(w.Min) + time.Duration(random.Int64N(int64(w.Max-w.Min)+1))
	}
	o := client.AcquireOptions{Lease: time.Duration(p.Workload.LeaseMax) * time.Millisecond}
	for range p.Ops {
		time.Sleep(within(p.Workload.Think))
		o.Wait = time.Duration(random.Uint32N(p.Workload.WaitsMax+1)) * time.Millisecond
		g, ok, err := c.Acquire(context.Background(), p.Keys[random.IntN(len(p.Keys))], o)
		if ok {
			time.Sleep(within(p.Workload.Hold))
			_, err = g.Release(context.Background())
		}
		if err != nil {
			t.Log(err)
		}
	}
}
