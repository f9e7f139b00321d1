package scenario

import (
	"strconv"
	"strings"
	"time"

	"ticketing/client/demux"
	"ticketing/client/wire"
	"ticketing/sim/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/spec"
)

const ms = time.Millisecond

// millisMax is the longest wait or lease, in milliseconds.
const millisMax = wire.MaxSeconds * 1000

// On the wire, every byte of these values equals the line feed that ends a frame.
const (
	lineFeeds      = 0x0A0A_0A0A_0A0A_0A0A // an owner or token
	lineFeedMillis = 0x0A0A * 1000         // a wait or lease
)

func window(lo, hi time.Duration) cluster.Window {
	return cluster.Window{Min: lo, Max: hi}
}

// A builder holds the parameters of one simulation while they are being drawn.
type builder struct {
	cluster.Params
	Core  demux.Options // becomes Params.Tuning
	src   choice.Source
	given spec.Spec

	// A scenario may reach these steps twice, but they must draw only once, because a replay matches draws by name.
	hasLongDurations bool
	hasAlignedTimes  bool
}

// oneOf draws one of the options uniformly; repeating an option gives it more weight. Shrinking prefers the first.
func oneOf[T any](p *builder, name string, options ...T) T {
	return options[p.choose(name, len(options))]
}

// probability draws the probability of a fault. It is zero in half of all runs, and otherwise 1/64, 1/16 or 1/4.
func (p *builder) probability(name string) uint16 {
	return oneOf[uint16](p, name, 0, 0, 0, choice.ProbOne/64, choice.ProbOne/16, choice.ProbOne/4)
}

func (p *builder) choose(name string, n int) int {
	return p.src.Choose(choice.Label{Stream: choice.Scenario, Name: name}, n)
}

// rarely returns true in one run out of n. It guards features that are expensive or would mask other behavior.
func (p *builder) rarely(name string, n uint16) bool {
	return p.src.Choose(choice.Label{Stream: choice.Scenario, Name: name, Probability: choice.ProbOne / n}, 2) == 1
}

// keysMax is the maximum number of keys, except in runs configured by crowd.
const keysMax = 12

var keyNames = [keysMax]string{"a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l"}

// unusualKeys are valid, although they have multi-byte characters, controls, Unicode spaces or U+FFFD. The first and
// the third differ only in normalization.
var unusualKeys = [...]string{"\u00e9", "\x00\t\u0085\u2028", "e\u0301", "열쇠\ufffd\U0010ffff"}

// longKeys have the maximum length in bytes and end in a two-byte character. The other two sets include shorter keys,
// so that a frame that does not fit in a write can be followed by one that would.
var (
	longKeys    = makeKeys([keysMax]int{})
	oneShortKey = makeKeys([keysMax]int{1: 125})
	mixedKeys   = makeKeys([keysMax]int{1: 125, 3: 1, 4: 125, 7: 70, 9: 119, 10: 1})
)

// releaseSizeMax is the size in bytes of a release with the longest key.
var releaseSizeMax = len(wire.Append(nil, &wire.Message{Op: wire.OpRelease, Key: []byte(longKeys[0])}))

// makeKeys returns distinct keys, where key i is shorter[i] bytes below the maximum length.
func makeKeys(shorter [keysMax]int) (names [keysMax]string) {
	for i, k := range keyNames {
		names[i] = strings.Repeat(k, wire.MaxKey-2-shorter[i]) + "é"
	}
	return names
}

// crowdMax is the maximum number of callers per client. It exceeds the client's default limit on pending acquires.
const crowdMax = 1100

// crowdKeys returns one distinct key per lock, each padded to at least size bytes.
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

// similarNames holds sets of names that a sloppy comparison would confuse: they differ only in the first byte, the last
// byte, or their length.
var similarNames = makeSimilarNames()

func makeSimilarNames() (all []names) {
	for _, pad := range []int{8, 64, wire.MaxKey - 1} {
		padding := strings.Repeat("~", pad)
		all = append(all,
			makeNames(func(i int) string { return string(rune('0'+i)) + padding }),
			makeNames(func(i int) string { return padding + string(rune('0'+i)) }))
	}
	return append(all, makeNames(func(i int) string { return strings.Repeat("~", i+1) }))
}

func makeNames(name func(i int) string) names {
	n := names{Names: cluster.Names{Secret: name(0)[1:]}} // empty for the shortest names
	for i := range n.keys {
		n.keys[i] = name(i)
	}
	for i := range demux.MaxAddrs {
		n.Addrs = append(n.Addrs, name(i))
	}
	return n
}
