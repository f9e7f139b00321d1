package scenario

import (
	"cmp"
	"strings"

	"ticketing/model/trace"
	"ticketing/model/wire03"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster"
)

// unusualFields draws the fields at which a client's codec or digest may break. It comes after fit, because every
// client gets them, as far as its wire and its adapter allow.
func unusualFields(p *builder) {
	if i := p.chooseRarely("scenario.secret-size", 1+len(secretSizes), choice.ProbOne/4); i > 0 {
		unusualSecret(p, secretSizes[i-1])
	}
	if p.Traits.Wire != trace.Wire03 {
		return
	}

	// A client ignores the name, even one that starts like a frame. None is longer than the usual name, so that the
	// longest nonce still fits.
	p.Server.ChallengeName = oneOf(p, "scenario.challenge-name", "", "", "", "", "x", "Error", "SHA-2", "é")

	// A slow client gets only short times, which fill one byte of their field. Unlike a wait, a long lease does not
	// keep it busy.
	if p.isSlow() && p.rarely("scenario.long-lease", 16) {
		p.Workload.LeaseMax = oneOf[uint32](p, "scenario.long-lease-of", lineFeedMillis, wire03.MaxSeconds*1000)
	}
}

// secretSizes are in bytes, and lie around the block size of SHA-256 and the usual sizes of buffers.
var secretSizes = [...]int{32, 33, 55, 63, 64, 65, 128, 129, 256, 257, 1025}

// unusualSecret draws a secret of the given size that a client must not truncate, trim, decode or convert.
func unusualSecret(p *builder, size int) {
	const printable = `Open+Sesame/0%41\n"_-=`
	edge := ""
	if !p.Traits.Sockets { // a driver reads its secret as a word of a line
		edge = oneOf(p, "scenario.secret-edge", "", " ", "\r\n", "\x00", "é열")
	}

	// The period of the text is no power of two, so no two blocks of the secret are equal.
	middle := strings.Repeat(printable, size/len(printable)+1)[:size-2*len(edge)]
	names := *cmp.Or(p.Names, cluster.ShortNames)
	names.Secret = edge + middle + edge
	p.Names = &names
}
