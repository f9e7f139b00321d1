package demux

import (
	"cmp"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func requiredOptions() Options {
	return Options{Addrs: []string{"n:1"}, Secret: "hunter2"}
}

// documentedDefaults returns requiredOptions with the defaults that the documentation promises.
func documentedDefaults() Options {
	const ms = time.Millisecond
	o := requiredOptions()
	o.MaxAcquires = 1024
	o.MaxReleases = 1024
	o.MaxLane = 1024 + 4096
	o.MaxHeld = 4096
	o.MaxClosing = 4
	o.MaxWrite = 65536
	o.Grace = 1500 * ms
	o.ReplyStall = 2 * time.Second
	o.ReplyStallMax = 30 * time.Second
	o.Heartbeat = 10 * time.Second
	o.DialTimeout = 2 * time.Second
	o.DialTimeoutMax = 30 * time.Second
	o.WriteStall = 5 * time.Second
	o.ConnectTimeout = 10 * time.Second
	o.CloseGrace = time.Second
	o.LaneTimeout = 30 * time.Second
	o.DialSpacing = 5 * ms
	o.Backoff = Backoffs{
		Moved:     Backoff{Base: 10 * ms, Cap: time.Second},
		NoLeader:  Backoff{Base: 100 * ms, Cap: 2 * time.Second},
		NotActive: Backoff{Base: 250 * ms, Cap: 2 * time.Second},
		Auth:      Backoff{Base: time.Second, Cap: time.Minute},
		Broken:    Backoff{Base: 100 * ms, Cap: 2 * time.Second},
		Lost:      Backoff{Base: 50 * ms, Cap: 2 * time.Second},
		Own:       Backoff{Base: 10 * ms, Cap: time.Second},
	}
	return o
}

// This is the only test that asserts the defaults. Others set the options that they rely on, or derive their bounds.
func TestDefaults(t *testing.T) {
	got, err := requiredOptions().WithDefaults()
	require.NoError(t, err)
	require.Equal(t, documentedDefaults(), got, "If you changed a default on purpose, update documentedDefaults in "+
		"client/demux/options_test.go and the field's comment in client/options.go or client/demux/options.go. "+
		"Then run .ci/regenerate.")
}

// checkOption sets field, which points into *o, to each value in turn. A valid value must be kept, with all other
// options at their defaults. An invalid one must cause an error that names the option.
func checkOption[T any](t *testing.T, o *Options, name string, field *T, valid, invalid []T) {
	t.Helper()
	defaults, err := requiredOptions().WithDefaults()
	require.NoError(t, err)
	for _, v := range valid {
		*o = defaults
		*field = v
		want := *o
		if name == "MaxAcquires" { // The defaults of three options follow others.
			want.MaxLane += want.MaxAcquires - defaults.MaxAcquires
		}
		want.ReplyStallMax = max(want.ReplyStallMax, want.ReplyStall)
		want.DialTimeoutMax = max(want.DialTimeoutMax, want.DialTimeout)

		*o = requiredOptions()
		*field = v
		got, err := o.WithDefaults()
		require.NoError(t, err, "%s = %v", name, v)
		require.Equal(t, want, got, "%s = %v", name, v)
	}

	for _, v := range invalid {
		*o = requiredOptions()
		*field = v
		_, err := New(*o)
		require.ErrorContains(t, err, "demux: option "+name+" ", "value %v", v)
		require.NotContains(t, fmt.Sprintf("%v %#v", err, err), "hu", "the error quotes the secret")
		require.Panics(t, func() { new(Machine).Reset(*o) })
	}
}

func TestSizeOptions(t *testing.T) {
	var o Options
	check := func(name string, field *int, low, high int) {
		below := cmp.Or(low-1, -1) // zero would select the default
		checkOption(t, &o, name, field, []int{low, high}, []int{-1, below, high + 1})
	}
	check("MaxAcquires", &o.MaxAcquires, 1, 1<<20)
	check("MaxReleases", &o.MaxReleases, 1, 1<<20)
	check("MaxLane", &o.MaxLane, 1, 1<<21)
	check("MaxHeld", &o.MaxHeld, 1, 1<<20)
	check("MaxClosing", &o.MaxClosing, 1, 64)
	check("MaxWrite", &o.MaxWrite, 256, 1<<24)
}

func TestDurationOptions(t *testing.T) {
	var o Options
	for name, field := range map[string]*time.Duration{
		"Grace":          &o.Grace,
		"ReplyStall":     &o.ReplyStall,
		"Heartbeat":      &o.Heartbeat,
		"DialTimeout":    &o.DialTimeout,
		"WriteStall":     &o.WriteStall,
		"ConnectTimeout": &o.ConnectTimeout,
		"CloseGrace":     &o.CloseGrace,
		"LaneTimeout":    &o.LaneTimeout,
		"DialSpacing":    &o.DialSpacing,
	} {
		checkOption(t, &o, name, field, []time.Duration{1, time.Hour}, []time.Duration{-1, time.Hour + 1})
	}

	check := func(name string, field *time.Duration, least time.Duration) {
		invalid := []time.Duration{-1, least - 1, time.Hour + 1}
		checkOption(t, &o, name, field, []time.Duration{least, time.Hour}, invalid)
	}
	defaults, err := requiredOptions().WithDefaults()
	require.NoError(t, err)
	check("ReplyStallMax", &o.ReplyStallMax, defaults.ReplyStall)
	check("DialTimeoutMax", &o.DialTimeoutMax, defaults.DialTimeout)
}

func TestBackoffOptions(t *testing.T) {
	valid := []Backoff{{Base: 1, Cap: 1}, {Base: time.Hour, Cap: time.Hour}}
	invalid := []Backoff{
		{Cap: time.Hour}, {Base: 1}, {Base: 2, Cap: 1}, {Base: -1, Cap: 1}, {Base: 1, Cap: time.Hour + 1},
	}

	var o Options
	for name, field := range map[string]*Backoff{
		"Moved":     &o.Backoff.Moved,
		"NoLeader":  &o.Backoff.NoLeader,
		"NotActive": &o.Backoff.NotActive,
		"Auth":      &o.Backoff.Auth,
		"Broken":    &o.Backoff.Broken,
		"Lost":      &o.Backoff.Lost,
		"Own":       &o.Backoff.Own,
	} {
		checkOption(t, &o, "Backoff."+name, field, valid, invalid)
	}
}

func TestAddrsOption(t *testing.T) {
	var addrs []string
	for i := range 65 {
		addrs = append(addrs, strconv.Itoa(i))
	}

	var o Options
	checkOption(t, &o, "Addrs", &o.Addrs, [][]string{addrs[:1], addrs[:64]}, [][]string{nil, addrs})
	checkOption(t, &o, "Addrs[0]", &o.Addrs, [][]string{{filler(191)}}, [][]string{{""}, {"\xff"}, {filler(192)}})
	checkOption(t, &o, "Addrs[2]", &o.Addrs, nil, [][]string{{"a", "b", "a"}, {"a", "b", "b"}})
}

func TestIdentityOptions(t *testing.T) {
	var o Options
	checkOption(t, &o, "Secret", &o.Secret, []string{"", "a b", filler(1000)}, nil)
	checkOption(t, &o, "OwnerBase", &o.OwnerBase, []uint64{0, 1<<64 - 1}, nil)
	checkOption(t, &o, "First", &o.First, []uint64{MaxFirst}, []uint64{MaxFirst + 1, 1<<64 - 1})
}
