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
	"ticketing/model/trace"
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

// A role says what a duration in demux.Options means for a call. See roleHelp.
type role struct{ abandonsWork, delaysCalls bool }

// roles holds the role of every duration other than the backoffs.
var roles = map[string]role{
	"Grace":          {abandonsWork: true, delaysCalls: true},
	"ConnectTimeout": {abandonsWork: true, delaysCalls: true},
	"DialTimeout":    {abandonsWork: true, delaysCalls: true},
	"WriteStall":     {abandonsWork: true, delaysCalls: true},
	"LaneTimeout":    {abandonsWork: true}, // No caller waits for an orphan's release.
	"ReplyStall":     {delaysCalls: true},
	"ReplyStallMax":  {delaysCalls: true},
	"Heartbeat":      {delaysCalls: true},
	"DialTimeoutMax": {delaysCalls: true},
	"CancelGrace":    {delaysCalls: true}, // It is a bound of its own.
	"CloseGrace":     {delaysCalls: true},
	"DialSpacing":    {delaysCalls: true},
}

const roleHelp = `Say in the table "roles" in sim/options_test.go whether %s is a timeout, and make Traits in
sim/adapter/core/core.go agree:
  - abandonsWork: it is a timeout. When it passes, the core fails a call, drops an orphan, or closes a connection
    that a request needs. Include it in ShortestTimeout, unless it is zero. Leave it out if it only extends another
    timeout or affects only an idle connection.
  - delaysCalls: a call may have to wait this long. Include it in LongestTimeout.
If it does neither, give it the role {} and leave Traits alone. The contract excuses failures after ShortestTimeout
and waits up to LongestTimeout, so a missing duration causes false alarms, and a needless one hides bugs.`

// The contract knows the core's timeouts only through its traits, so core.Traits must agree with each duration's role.
func TestTraitsCoverEveryTimeout(t *testing.T) {
	const short, long = time.Millisecond, time.Hour
	traitsWith := func(name string, d time.Duration) trace.Traits {
		var o demux.Options
		*durations(reflect.ValueOf(&o).Elem())[name] = d
		return core.Traits(&o)
	}

	require.Positive(t, core.Traits(new(demux.Options)).ShortestTimeout,
		"ShortestTimeout in sim/adapter/core/core.go must leave out an option that is zero")

	for name := range durations(reflect.ValueOf(new(demux.Options)).Elem()) {
		want, isListed := roles[name]
		if strings.HasPrefix(name, "Backoff.") { // A backoff's Base is at most its Cap.
			want, isListed = role{delaysCalls: strings.HasSuffix(name, ".Cap")}, true
		}
		require.Truef(t, isListed, roleHelp, name)

		declared := role{
			abandonsWork: traitsWith(name, short).ShortestTimeout <= short,
			delaysCalls:  traitsWith(name, long).LongestTimeout >= long,
		}
		require.Equalf(t, want, declared, roleHelp, name)
	}
}
