package cluster

import (
	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/model/wire03"
)

// A dialect is what the cluster needs to know of one wire format. Its parsers are like a wire.Parser for the frame at
// a position, and return messages that name keys, owners and addresses as on wire 0.3.
type dialect struct {
	parseRequest func(offset uint64, data []byte, m *wire.Message) (int, error)
	parseReply   func(e *env, at framePosition, data []byte, m *wire.Message) (int, error)
	// digest returns the answer to a challenge, padded with zeros.
	digest func(secret string, challenge *wire.Message) [wire03.DigestSize]byte
	// lastByte returns the byte that ends a request for key.
	lastByte func(key string) byte

	badChallenges [][]byte
	tamper        func(*byzantine)              // sends something else than the honest reply
	unsolicited   func(*byzantine, fault.Fault) // see sendUnsolicited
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
