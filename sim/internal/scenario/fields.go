package scenario

import (
	"cmp"
	"strings"

	"ticketing/model/trace"
	"ticketing/model/wire03"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster/config"
)

// unusualFields picks unusual secrets, challenge names and leases to expose bugs in a client's encoding and
// authentication code. It must be called after the fit function, which would overwrite these values for some clients.
func unusualFields(p *builder) {
	if i := p.chooseRarely("scenario.secret-size", 1+len(secretSizes), choice.ProbOne/4); i > 0 {
		unusualSecret(p, secretSizes[i-1])
	}
	if p.Traits.Wire != trace.Wire03 {
		return
	}

	// Clients must ignore the name in the server's challenge, even if it looks like the start of another frame. None of
	// these names is longer than the default, so the challenge still has space for the longest nonce.
	p.Server.ChallengeName = p.oneOf("scenario.challenge-name", "", "", "", "", "x", "Error", "SHA-2", "é")

	// Occasionally use a long lease to test the high byte of the two-byte duration encoding. Clients that are slow to
	// simulate otherwise get only short waits and leases. A long wait would work too, but would keep the client busy
	// for much longer.
	if p.isSlow() && p.rarely("scenario.long-lease", 16) {
		p.Workload.LeaseMax = p.oneOf[uint32]("scenario.long-lease-of", lineFeedMillis, wire03.MaxSeconds*1000)
	}
}

// secretSizes lists secret lengths, in bytes, near the SHA-256 block size and common buffer sizes.
var secretSizes = [...]int{32, 33, 55, 63, 64, 65, 128, 129, 256, 257, 1025}

// unusualSecret draws a secret of the given size that a client must not truncate, trim, decode or convert.
func unusualSecret(p *builder, size int) {
	const printable = `Open+Sesame/0%41\n"_-=`
	edge := ""
	if !p.Traits.Sockets { // the driver protocol passes the secret as a single word on a line
		edge = p.oneOf("scenario.secret-edge", "", " ", "\r\n", "\x00", "é열")
	}

	// The pattern's length is not a power of two, so consecutive blocks of the secret differ.
	middle := strings.Repeat(printable, size/len(printable)+1)[:size-2*len(edge)]
	names := *cmp.Or(p.Names, config.ShortNames)
	names.Secret = edge + middle + edge
	p.Names = &names
}
