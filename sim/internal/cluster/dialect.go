package cluster

import (
	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/model/wire03"
)

// A dialect has the parts of the cluster that differ between the two wire formats, 0.3 and 0.4.
type dialect struct {
	// parseRequest parses the first frame of data into m, and returns its length. It returns 0 and no error if the
	// frame is incomplete, and 0 and an error if it is invalid. The offset of data in the client's byte stream says
	// what to expect: the first frame is the digest of the handshake, and all others are requests.
	parseRequest func(offset uint64, data []byte, m *wire.Message) (int, error)

	// parseReply is like parseRequest for the bytes from a node, which start with the challenge. On both wires, the
	// message names keys, owners and addresses as a reply of wire 0.3 does.
	parseReply func(e *env, at framePosition, data []byte, m *wire.Message) (int, error)

	// digest returns the correct answer to a challenge. That of wire 0.4 is shorter, and is padded with zeros.
	digest func(secret string, challenge *wire.Message) [wire03.DigestSize]byte

	// lastByte returns the byte that ends a request for key. The fault UnfinishedExecuted appends it to a request that
	// was cut off, so that the server can parse and execute what the client never finished.
	lastByte func(key string) byte

	badChallenges [][]byte                      // invalid first frames, for the fault BadChallenge
	tamper        func(*byzantine)              // sends something other than the honest reply
	unsolicited   func(*byzantine, fault.Fault) // injects the fault, and sends a reply that nobody requested
}

var dialects = [...]*dialect{trace.Wire03: &dialect03, trace.Wire04: &dialect04}

var dialect03 = dialect{
	parseRequest: func(offset uint64, data []byte, m *wire.Message) (int, error) {
		if offset == 0 {
			return wire03.ParseDigest(data, m)
		}
		return wire03.ParseRequest(data, m)
	},
	parseReply: func(_ *env, at framePosition, data []byte, m *wire.Message) (int, error) {
		if at.offset == 0 {
			return wire03.ParseChallenge(data, m)
		}
		return wire03.ParseReply(data, m)
	},
	digest:        func(secret string, m *wire.Message) [wire03.DigestSize]byte { return wire03.Digest(secret, m.Text) },
	lastByte:      func(string) byte { return lineFeed },
	badChallenges: badChallenges03(),
	tamper:        (*byzantine).tamper03,
	unsolicited:   (*byzantine).unsolicited03,
}
