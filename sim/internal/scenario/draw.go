package scenario

import (
	"strconv"
	"strings"
	"time"

	"ticketing/client/demux"
	"ticketing/client/wire"
	"ticketing/sim/choice"
	"ticketing/sim/clock"
	"ticketing/sim/internal/cluster"
)

func window(min, max time.Duration) cluster.Window {
	return cluster.Window{Min: clock.Time(min), Max: clock.Time(max)}
}

// drawer draws the parameters of one world.
type drawer struct {
	src choice.Source
}

// pick answers one of the options; the first is the calmest.
func pick[T any](d *drawer, name string, options ...T) T {
	return options[d.choose(name, len(options))]
}

// odds draws how often a fault happens: never in half of the worlds, otherwise rarely, now and then, or often.
func (d *drawer) odds(name string) uint16 {
	return pick[uint16](d, name, 0, 0, 0, choice.ProbOne/64, choice.ProbOne/16, choice.ProbOne/4)
}

func (d *drawer) choose(name string, n int) int {
	return d.src.Choose(choice.Label{Stream: choice.Scenario, Name: name}, n)
}

// rarely reports whether something happens, in one of so many worlds: most worlds have to do without it, because it
// hides other things.
func (d *drawer) rarely(name string, worlds uint16) bool {
	return d.src.Choose(choice.Label{Stream: choice.Scenario, Name: name, Probability: choice.ProbOne / worlds}, 2) == 1
}

// keysMax is how many keys a world has, if it has no crowd.
const keysMax = 12

var keyNames = [keysMax]string{"a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l"}

// longKeys are keyNames as long as a key may be, with the first and the last byte that a key may have. Some of
// mixedKeys are shorter, so that a frame for which a write has no room can be followed by one that would fit.
var (
	longKeys    = makeKeys([keysMax]int{})
	oneShortKey = makeKeys([keysMax]int{1: 197})
	mixedKeys   = makeKeys([keysMax]int{1: 197, 3: 1, 4: 197, 7: 139, 9: 191, 10: 1})
)

func makeKeys(shorter [keysMax]int) (names [keysMax]string) {
	for i, k := range keyNames {
		names[i] = strings.Repeat(k, wire.MaxName-2-shorter[i]) + "!~"
	}
	return names
}

// crowdMax is the greatest number of callers of one client.
const crowdMax = 1100

// crowdKeys are names of so many locks, of at least size bytes.
func crowdKeys(locks, size int) []string {
	keys := make([]string, locks)
	for i := range keys {
		keys[i] = strconv.Itoa(i) + "!"
		keys[i] += strings.Repeat("~", max(0, size-len(keys[i])))
	}
	return keys
}

type names struct {
	keys [keysMax]string
	cluster.Names
}

// alike are names of which each can be taken for another one: they differ in their first or their last byte only, or
// begin and end like each other.
var alike = makeAlike()

func makeAlike() (all []names) {
	for _, pad := range []int{8, 64, wire.MaxName - 1} {
		same := strings.Repeat("~", pad)
		long := strings.Repeat("-7", min(pad, demux.MaxPrefix-3)/2) // it looks like the end of an owner
		all = append(all,
			makeNames(func(i int) string { return string(rune('0'+i)) + same }, cluster.NewPrefixes("", long)),
			makeNames(func(i int) string { return same + string(rune('0'+i)) }, cluster.NewPrefixes(long, "")))
	}
	return append(all, makeNames(func(i int) string { return strings.Repeat("~", i+1) }, cluster.NewPrefixes("~", "~")))
}

func makeNames(name func(i int) string, prefixes *cluster.Prefixes) names {
	n := names{Names: cluster.Names{Credential: name(0), Prefixes: prefixes}}
	for i := range n.keys {
		n.keys[i] = name(i)
	}
	for i := range demux.MaxAddrs {
		n.Addrs = append(n.Addrs, name(i))
	}
	return n
}
