package cluster

import (
	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/model/wire03"
)

// A dialect defines the behavior that differs between wire formats 0.3 and 0.4.
type dialect struct {
	// parseRequest parses the first frame in data into m and returns its length. It returns 0 and nil for an incomplete
	// frame, or 0 and an error for an invalid one. offset is data's position in the client's byte stream: the frame at
	// offset 0 is the handshake digest, and all later frames are requests.
	parseRequest func(offset uint64, data []byte, m *wire.Message) (int, error)

	// parseReply is like parseRequest but parses a node's byte stream, which starts with the handshake challenge. Wire
	// 0.4 replies carry no key, owner or address, so parseReply fills in those fields to match wire 0.3.
	parseReply func(e *env, at framePosition, data []byte, m *wire.Message) (int, error)

	// digest returns the correct response to a challenge. The shorter wire 0.4 digest is padded with zeros.
	digest func(secret string, challenge *wire.Message) [wire03.DigestSize]byte

	// lastByte returns the final byte of a request for key. The UnfinishedExecuted fault appends it to a truncated
	// request, so that the server can execute a request the client never finished sending.
	lastByte func(key string) byte

	badChallenges [][]byte                      // invalid first frames, for the BadChallenge fault
	tamper        func(*byzantine)              // sends something other than the honest reply
	unsolicited   func(*byzantine, fault.Fault) // injects the fault and sends an unsolicited reply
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
	digest: func(secret string, m *wire.Message) [wire03.DigestSize]byte {
		return wire03.Digest(secret, m.Text)
	},
	lastByte:      func(string) byte { return lineFeed },
	badChallenges: badChallenges03(),
	tamper:        (*byzantine).tamper03,
	unsolicited:   (*byzantine).unsolicited03,
}
