package sim_test

import (
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/simtest/long"
	"ticketing/sim/simtest/seedtest"
)

// durations returns the fields of v, and of the structs in it, that are a time.Duration, by their paths.
func durations(v reflect.Value) map[string]*time.Duration {
	all := map[string]*time.Duration{}
	for field, value := range v.Fields() {
		if d, ok := value.Addr().Interface().(*time.Duration); ok {
			all[field.Name] = d
		} else if value.Kind() == reflect.Struct {
			for name, d := range durations(value) {
				all[field.Name+"."+name] = d
			}
		}
	}
	return all
}

// withLongerDefault returns a core in which the default of one timeout is a little longer.
func withLongerDefault(timeout string) *adapter.Adapter {
	return core.New(func(o demux.Options) (demux.Core, error) {
		isDefault := *durations(reflect.ValueOf(&o).Elem())[timeout] == 0
		o, _ = o.WithDefaults()
		if isDefault {
			*durations(reflect.ValueOf(&o).Elem())[timeout] += 5 * time.Millisecond
		}
		return demux.New(o)
	})
}

// conduct returns a hash of what happens in a seed of the mix. Unlike the hash of the run, it leaves out the timers
// that the client sets, so a timeout changes it only if it runs out.
func conduct(t *testing.T, r *sim.Runner, seed uint64) (hash uint64) {
	_, err := r.Run(seed, sim.Config{FailFast: true, Event: func(e *trace.Event) {
		if e.Kind != trace.StepEnded {
			hash = e.Hash(hash)
		}
	}})
	require.NoError(t, err)
	return hash
}

// The default sweep lets every default timeout run out, so that it tests the client that users get.
func TestSweepReachesEveryDefaultTimeout(t *testing.T) {
	long.Only(t)
	shipped := sim.NewRunner(nil)
	var want []uint64 // the conduct of the shipped core, by seed

	timeouts := durations(reflect.ValueOf(new(demux.Options)).Elem())
	delete(timeouts, "Backoff.Own.Cap") // It takes eight connections in a row that pass the check and answer nothing.
	for timeout := range timeouts {
		changed := sim.NewRunner(withLongerDefault(timeout))

		// About one seed in 600 reaches the rarest timeouts.
		seedtest.Find(t, 30_000, "reaches the default of "+timeout, func(seed uint64) bool {
			if int(seed) == len(want) {
				want = append(want, conduct(t, shipped, seed))
			}
			return conduct(t, changed, seed) != want[seed]
		})
	}
}
