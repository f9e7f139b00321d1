package scenario

import (
	"strconv"
	"strings"

	"ticketing/client/demux"
	"ticketing/model/wire03"
	"ticketing/sim/internal/cluster"
)

// shortKey returns a, b and so on up to z, and then k26.
func shortKey(i int) string {
	if i < 26 {
		return string(rune('a' + i))
	}
	return "k" + strconv.Itoa(i)
}

// unusualKeys are valid, although they have multi-byte characters, controls, Unicode spaces or U+FFFD. The first and
// the third differ only in normalization.
var unusualKeys = [...]string{"\u00e9", "\x00\t\u0085\u2028", "e\u0301", "열쇠\ufffd\U0010ffff"}

// names draws the keys and, sometimes, the addresses and the secret.
func names(p *builder) {
	switch p.choose("scenario.names", 8) {
	case 3:
		p.keyName = func(i int) string {
			if i < len(unusualKeys) {
				return unusualKeys[i]
			}
			return shortKey(i)
		}
	case 4, 5:
		p.Names = cluster.LongNames
		p.keyName = func(i int) string { return padded(shortKey(i), wire03.MaxKey) }
	case 6: // a frame that does not fit in a write can be followed by one that would
		p.Names = cluster.LongNames
		p.keyName = func(i int) string { return padded(shortKey(i), wire03.MaxKey>>(i*3%5)) }
	case 7:
		confusableNames(p)
	}
}

// padded returns a key of size bytes that starts with key and ends in a two-byte character.
func padded(key string, size int) string { return key + strings.Repeat("~", size-len(key)-2) + "é" }

// confusableNames draws keys, addresses and a secret that a sloppy comparison would confuse: they differ only at the
// start, at the end, or in their length.
func confusableNames(p *builder) {
	padding := strings.Repeat("~", logUniform(p, "scenario.padding", 8, wire03.MaxKey-8))
	p.keyName = oneOf(p, "scenario.confusable",
		func(i int) string { return shortKey(i) + padding },
		func(i int) string { return padding + shortKey(i) },
		func(i int) string { return shortKey(i/8) + padding[:i%8] })

	p.Names = &cluster.Names{Secret: p.keyName(0)[1:]} // empty for the shortest names
	for i := range demux.MaxAddrs {
		p.Names.Addrs = append(p.Names.Addrs, p.keyName(i))
	}
	p.Aliases = oneOf(p, "scenario.aliases", false, false, true)
}
