package scenario

import (
	"slices"
	"strconv"
	"strings"

	"ticketing/client/demux"
	"ticketing/model/wire03"
	"ticketing/sim/internal/cluster/config"
)

// shortKey returns the i'th key in the sequence a, b, ..., z, k26, k27, ...
func shortKey(i int) string {
	if i < 26 {
		return string(rune('a' + i))
	}
	return "k" + strconv.Itoa(i)
}

// unusualKeys lists valid keys that contain multi-byte characters, control characters, Unicode spaces or U+FFFD. The
// first and third differ only in Unicode normalization.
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
		p.Names = config.LongNames
		p.keyName = func(i int) string { return padded(shortKey(i), wire03.MaxKey) }
	case 6: // Mix key lengths, so that a frame too large for a write can be followed by one that would fit.
		p.Names = config.LongNames
		p.keyName = func(i int) string { return padded(shortKey(i), wire03.MaxKey>>(i*3%5)) }
	case 7:
		confusableNames(p)
	default:
		similarKeys(p)
	}
}

// spellings lists groups of similar keys, used to catch clients that normalize a key before sending it. The keys in a
// group differ in only one way, such as letter case. Every group also contains capitals, redundant slashes, dots and
// accents, so any group is likely to expose any kind of normalization.
//
// The # is a placeholder for the rest of the name. The keys contain no white space or control characters, because the
// driver protocol cannot carry them.
var spellings = [...][]string{
	// Case. The long s is equal to s under case folding, although both are lower case.
	{"/Jobs//./Café#/", "/jobs//./café#/", "/JOBS//./CAFÉ#/", "/Job\u017f//./Café#/"},
	// Slashes.
	{"/Jobs//./Café#/", "/Jobs//./Café#", "Jobs//./Café#/", "/Jobs/./Café#/", `/Jobs\/./Café#/`, "/Jobs%2F/./Café#/"},
	// Dots.
	{"./Jobs//./Café#.", "./Jobs//./Café#", "./Jobs//Café#.", "/Jobs//./Café#.", "./Jobs//../Jobs/Café#."},
	// Normal form: decomposed, composed, with a full-width J, and without the accent.
	{"/Jobs//./Cafe\u0301#/", "/Jobs//./Caf\u00e9#/", "/\uff2aobs//./Caf\u00e9#/", "/Jobs//./Cafe#/"},
	// Keys that differ only in the second byte of their final character.
	{"/Jobs//./#Café", "/Jobs//./#Cafè", "/Jobs//./#Cafê"},
}

// similarKeys sometimes picks distinct keys that would collide if the client normalized them.
func similarKeys(p *builder) {
	drawn := p.chooseRarely("scenario.similar-keys", 1+len(spellings), oneIn(2))
	if drawn == 0 {
		return
	}
	group := spellings[drawn-1]
	first := p.choose("scenario.first-spelling", len(group))
	longest := p.rarely("scenario.longest-spellings", 4)

	p.keys = max(p.keys, 2)
	p.exactKeys = true
	p.keyName = func(i int) string {
		spelling := group[(first+i)%len(group)]
		rest := strconv.Itoa(i / len(group))
		if longest {
			longestSpelling := slices.MaxFunc(group, func(a, b string) int { return len(a) - len(b) })
			rest += strings.Repeat("~", wire03.MaxKey-len(longestSpelling)+len("#")-len(rest))
		}
		return strings.Replace(spelling, "#", rest, 1)
	}
}

// padded returns a key of size bytes that starts with key and ends in a two-byte character.
func padded(key string, size int) string { return key + strings.Repeat("~", size-len(key)-2) + "é" }

// confusableNames draws keys, addresses and a secret that a sloppy comparison would confuse: they differ only at the
// start, at the end, or in their length.
func confusableNames(p *builder) {
	padding := strings.Repeat("~", p.logUniform("scenario.padding", 8, wire03.MaxKey-8))
	p.keyName = p.oneOf("scenario.confusable",
		func(i int) string { return shortKey(i) + padding },
		func(i int) string { return padding + shortKey(i) },
		func(i int) string { return shortKey(i/8) + padding[:i%8] })

	p.Names = &config.Names{Secret: p.keyName(0)[1:]} // empty for the shortest names
	for i := range demux.MaxAddrs {
		p.Names.Addrs = append(p.Names.Addrs, p.keyName(i))
	}
	p.Aliases = p.oneOf("scenario.aliases", false, false, true)
}
