package sim_test

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/sim"
	"ticketing/sim/adapter/core"
	"ticketing/sim/simtest/seedtest"
)

// constantFields tracks the fields that have not varied yet, by path. The value is the field's only nonzero value so
// far, if any. Zero does not count, because for an option it just selects the default.
type constantFields map[string]any

// visitFields calls visit for each field of the struct v, and of the structs in it, with its path.
func visitFields(path string, v reflect.Value, visit func(path string, v reflect.Value)) {
	if v.Kind() != reflect.Struct {
		visit(path, v)
		return
	}
	for field, value := range v.Fields() {
		visitFields(path+"."+field.Name, value, visit)
	}
}

// observe removes the field at path if v is its second nonzero value, or the only one that a bool can have.
func (c constantFields) observe(path string, v reflect.Value) {
	earlier, isConstant := c[path]
	if !isConstant || v.IsZero() {
		return
	}
	value := fmt.Sprint(v)
	c[path] = value
	if v.Kind() == reflect.Bool || earlier != nil && earlier != value {
		delete(c, path)
	}
}

// An observedCore shows the inputs of a core to constantFields.
type observedCore struct {
	*demux.Machine
	fields constantFields
}

func (c observedCore) Step(now demux.Time, in *demux.Input) []demux.Effect {
	visitFields("Input", reflect.ValueOf(*in), c.fields.observe)
	return c.Machine.Step(now, in)
}

// A sweep tests an option or input only if it varies. See "Change the client" in .github/CONTRIBUTING.md.
func TestSweepVariesEveryOptionAndInput(t *testing.T) {
	fields := constantFields{}
	add := func(path string, _ reflect.Value) { fields[path] = nil }
	visitFields("Options", reflect.ValueOf(demux.Options{}), add)
	visitFields("Input", reflect.ValueOf(demux.Input{}), add)

	r := sim.NewRunner(core.New(func(o demux.Options) (demux.Core, error) {
		visitFields("Options", reflect.ValueOf(o), fields.observe)
		m, err := demux.New(o)
		return observedCore{m, fields}, err
	}))
	defer func() {
		t.Log("never varied:", slices.Sorted(maps.Keys(fields)), "(see limits in sim/internal/scenario/swarm.go)")
	}()
	seedtest.Find(t, 3000, "varies the last field of demux.Options and demux.Input", func(seed uint64) bool {
		_, err := r.Run(seed, sim.Config{StepsMax: 100})
		require.NoError(t, err)
		return len(fields) == 0
	})
}

// The contract knows the core's timeouts only through its traits, so core.Traits must take every one into account.
func TestTraitsCoverEveryTimeout(t *testing.T) {
	const short, long = time.Millisecond, time.Hour
	traitsWith := func(name string, d time.Duration) (shortest, longest time.Duration) {
		var o demux.Options
		*durations(reflect.ValueOf(&o).Elem())[name] = d
		traits := core.Traits(&o)
		return traits.ShortestTimeout, traits.LongestTimeout
	}

	require.Positive(t, core.Traits(new(demux.Options)).ShortestTimeout,
		"ShortestTimeout in sim/adapter/core/core.go must leave out an option that is zero")

	// These options only delay the core or extend another timeout. None makes it abandon work on its own.
	delays := []string{"ReplyStall", "ReplyStallMax", "Heartbeat", "DialTimeoutMax", "CloseGrace", "DialSpacing"}
	for name := range durations(reflect.ValueOf(new(demux.Options)).Elem()) {
		isBackoff := strings.HasPrefix(name, "Backoff.")
		if shortest, _ := traitsWith(name, short); !isBackoff && !slices.Contains(delays, name) {
			require.LessOrEqual(t, shortest, short, "ShortestTimeout in sim/adapter/core/core.go ignores %s", name)
		}
		// No caller waits for an orphan's release, and a backoff's Base is at most its Cap.
		if _, longest := traitsWith(name, long); name != "LaneTimeout" && !strings.HasSuffix(name, ".Base") {
			require.GreaterOrEqual(t, longest, long, "LongestTimeout in sim/adapter/core/core.go ignores %s", name)
		}
	}
}
