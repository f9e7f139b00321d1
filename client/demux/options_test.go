package demux

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func requiredOptions() Options {
	return Options{Addrs: []string{"n:1"}, Secret: "hunter2"}
}

// defaultInComment matches a default as the comments of options state it: "default 5s", "default is 5s", "default of
// 5s" or, for a backoff, "default 10ms to 1s".
var defaultInComment = regexp.MustCompile(`default (?:is |of )?(\d(?:[\w.]*\w)?)(?: to (\w+))?`)

// A documentedDefault is a default that a field's comment states.
type documentedDefault struct{ file, value string }

// documentedDefaults returns the defaults that the comments in the core's and the client's options state, by field.
func documentedDefaults(t *testing.T) map[string][]documentedDefault {
	all := map[string][]documentedDefault{}
	for _, name := range []string{"client/demux/options.go", "client/options.go"} {
		file, err := parser.ParseFile(token.NewFileSet(), "../../"+name, nil, parser.ParseComments)
		require.NoError(t, err)
		for node := range ast.Preorder(file) {
			field, ok := node.(*ast.Field)
			if !ok {
				continue
			}
			comment := strings.ReplaceAll(field.Doc.Text()+field.Comment.Text(), "\n", " ")
			if m := defaultInComment.FindStringSubmatch(comment); m != nil {
				value := canonical(m[1])
				if m[2] != "" {
					value = "{" + value + " " + canonical(m[2]) + "}" // as package fmt prints a Backoff
				}
				option := field.Names[0].Name
				all[option] = append(all[option], documentedDefault{name, value})
			}
		}
	}
	return all
}

// canonical spells a duration as package fmt does, so that 60s becomes 1m0s. It returns any other text unchanged.
func canonical(text string) string {
	if d, err := time.ParseDuration(text); err == nil && d != 0 {
		return d.String()
	}
	return text
}

// This is the only test that asserts the defaults. Others set the options that they rely on, or derive their bounds.
func TestDefaultsAreAsDocumented(t *testing.T) {
	documented := documentedDefaults(t)
	defaults, _ := Options{}.WithDefaults() // The only error is that it has no address.
	for _, options := range []any{defaults, defaults.Backoff} {
		for field, v := range reflect.ValueOf(options).Fields() {
			if !v.IsZero() && field.Name != "Backoff" {
				require.NotEmpty(t, documented[field.Name], `Options.WithDefaults sets %s, so the field's comment in `+
					`client/options.go or client/demux/options.go must say "default %v"`, field.Name, v)
			}
			for _, d := range documented[field.Name] {
				require.Equal(t, d.value, fmt.Sprint(v),
					"the comment of %s in %s and Options.WithDefaults give different defaults", field.Name, d.file)
			}
		}
	}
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
			want.MaxLane += 2 * (want.MaxAcquires - defaults.MaxAcquires)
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
		require.ErrorContains(t, err, "demux: option "+name+" ", "WithDefaults must reject %s = %v", name, v)
		require.NotContains(t, fmt.Sprintf("%v %#v", err, err), "hu", "the error quotes the secret")
	}
}

func TestSizeOptions(t *testing.T) {
	var o Options
	check := func(name string, field *int, low, high int) {
		below := cmp.Or(low-1, -1) // zero would select the default
		checkOption(t, &o, name, field, []int{low, high}, []int{-1, below, high + 1})
	}
	check("MaxAcquires", &o.MaxAcquires, 1, 1<<20)
	check("MaxLane", &o.MaxLane, 1, 1<<22)
	check("MaxHeld", &o.MaxHeld, 1, 1<<20)
	check("MaxClosing", &o.MaxClosing, 1, 64)
	check("MaxWrite", &o.MaxWrite, 256, 1<<24)
}

// The test finds the durations by reflection, so it also covers options added later.
func TestDurationOptions(t *testing.T) {
	defaults, err := requiredOptions().WithDefaults()
	require.NoError(t, err)

	var o Options
	for field, v := range reflect.ValueOf(&o).Elem().Fields() {
		d, ok := v.Addr().Interface().(*time.Duration)
		if !ok {
			continue
		}

		least, invalid := time.Duration(1), []time.Duration{-1, time.Hour + 1}
		capped := reflect.ValueOf(defaults).FieldByName(strings.TrimSuffix(field.Name, "Max"))
		if strings.HasSuffix(field.Name, "Max") && capped.IsValid() { // as DialTimeoutMax caps DialTimeout
			least = time.Duration(capped.Int())
			invalid = append(invalid, least-1)
		}
		checkOption(t, &o, field.Name, d, []time.Duration{least, time.Hour}, invalid)
	}
}

func TestBackoffOptions(t *testing.T) {
	valid := []Backoff{{Base: 1, Cap: 1}, {Base: time.Hour, Cap: time.Hour}}
	invalid := []Backoff{
		{Cap: time.Hour}, {Base: 1}, {Base: 2, Cap: 1}, {Base: -1, Cap: 1}, {Base: 1, Cap: time.Hour + 1},
	}

	var o Options
	for field, v := range reflect.ValueOf(&o.Backoff).Elem().Fields() {
		checkOption(t, &o, "Backoff."+field.Name, v.Addr().Interface().(*Backoff), valid, invalid)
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
