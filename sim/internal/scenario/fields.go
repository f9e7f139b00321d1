package scenario

import (
	"cmp"
	"strings"

	"ticketing/model/trace"
	"ticketing/model/wire03"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster"
)

// unusualFields draws field values likely to break a client's codec or digest. It runs after fit so that every client
// sees these values, within the limits of its wire version and adapter.
func unusualFields(p *builder) {
	if i := p.chooseRarely("scenario.secret-size", 1+len(secretSizes), choice.ProbOne/4); i > 0 {
		unusualSecret(p, secretSizes[i-1])
	}
	if p.Traits.Wire != trace.Wire03 {
		return
	}

	// Clients must ignore the challenge name, even if it looks like the start of a frame. These names are no longer
	// than the usual one, so the longest nonce still fits.
	p.Server.ChallengeName = oneOf(p, "scenario.challenge-name", "", "", "", "", "x", "Error", "SHA-2", "é")

	// Slow clients otherwise see only short durations, which use just one byte of their wire field. Cover both bytes
	// with a long lease, which unlike a long wait does not keep the client busy.
	if p.isSlow() && p.rarely("scenario.long-lease", 16) {
		p.Workload.LeaseMax = oneOf[uint32](p, "scenario.long-lease-of", lineFeedMillis, wire03.MaxSeconds*1000)
	}
}

// secretSizes lists secret lengths, in bytes, near the SHA-256 block size and common buffer sizes.
var secretSizes = [...]int{32, 33, 55, 63, 64, 65, 128, 129, 256, 257, 1025}

// unusualSecret draws a secret of the given size that a client must not truncate, trim, decode or convert.
func unusualSecret(p *builder, size int) {
	const printable = `Open+Sesame/0%41\n"_-=`
	edge := ""
	if !p.Traits.Sockets { // the driver protocol passes the secret as a single word on a line
		edge = oneOf(p, "scenario.secret-edge", "", " ", "\r\n", "\x00", "é열")
	}

	// The pattern's length is not a power of two, so consecutive blocks of the secret differ.
	middle := strings.Repeat(printable, size/len(printable)+1)[:size-2*len(edge)]
	names := *cmp.Or(p.Names, cluster.ShortNames)
	names.Secret = edge + middle + edge
	p.Names = &names
}
