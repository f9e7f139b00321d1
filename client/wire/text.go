package wire

import (
	"fmt"
	"strconv"
	"strings"
)

// String returns a human-readable form of m, for example:
//
//	acquire printer, owner 7, wait 2 s, lease 30 s
//	granted printer, token 41, owner 7
//	moved node-b:5225
//	error no_leader
//
// String escapes unprintable characters. It omits nonces, digests and unrecognized error text (rule redact).
func (m Message) String() string {
	return m.Describe(func(field string, n uint64) string { return fmt.Sprintf(", %s %d", field, n) }, true)
}

// Describe is like String but allows more compact output. The id function formats the "token" and "owner" fields. The
// times argument controls whether the wait and lease are included.
func (m Message) Describe(id func(field string, n uint64) string, times bool) string {
	l := layouts[m.Op]
	switch reason := string(m.Text); {
	case m.ID != 0 || m.Op == OpNotice && reason == "":
		return m.describe04(id, times)
	case m.IsLeaderCheck() && m.Op == OpRelease:
		return leaderCheckText
	case m.IsLeaderCheck():
		return m.Op.String() + " " + leaderCheckText
	case l.letter == 0:
		return m.Op.String()
	case m.Op == OpError && reason != CodeNoLeader && reason != CodeNotActive && reason != CodeAuthFailed:
		return "error <redacted>"
	case !l.hasKey():
		return m.Op.String() + " " + escape(m.Text)
	}

	text := m.Op.String() + " " + escape(m.Key)
	if l.token {
		text += id("token", m.Token)
	}
	if l.owner {
		text += id("owner", m.Owner)
	}
	if l.times && times {
		text += fmt.Sprintf(", wait %d s, lease %d s", m.Wait, m.Lease)
	}
	return text
}

// describe04 implements Describe for wire 0.4 frames. Errors in wire 0.4 are fixed codes, so they need no redaction.
func (m Message) describe04(id func(field string, n uint64) string, times bool) string {
	text := strings.TrimSuffix(m.Op.String()+" "+escape(m.Key)+escape(m.Text), " ")
	if m.Token != 0 {
		text += id("token", m.Token)
	}
	if m.ID != 0 {
		text += fmt.Sprintf(", id %d", m.ID)
	}
	if m.Op == OpMoved || m.Op == OpNotice {
		text += fmt.Sprintf(", slot %d", m.Slot)
	}
	if m.Op == OpAcquire && times {
		text += fmt.Sprintf(", wait %d s, lease %d s", m.Wait, m.Lease)
	}
	return text
}

// leaderCheckText replaces the key and token of the leader check. It contains a space, so it cannot be a key.
const leaderCheckText = "leader check"

// escape returns b as a Go string literal without the surrounding quotes.
func escape(b []byte) string {
	quoted := strconv.Quote(string(b))
	return quoted[1 : len(quoted)-1]
}

// ParseText is the inverse of [Message.String], for writing frames in tests. Values that String redacts may be given
// after the op, as in "challenge NONCE", "digest DIGEST" and "error REASON". Fields are not validated, and omitted
// fields are zero. ParseText returns an error for an unknown op or field.
func ParseText(text string) (Message, error) {
	if text == leaderCheckText {
		text = "release " + text
	}
	fields := strings.Split(text, ", ")
	name, tail, _ := strings.Cut(fields[0], " ")
	tail, err := strconv.Unquote(`"` + tail + `"`)

	m := Message{Op: OpKeySet}
	for m.Op != OpNone && m.Op.String() != name {
		m.Op--
	}
	switch {
	case m.Op == OpNone || err != nil:
		return Message{}, fmt.Errorf("wire: %q is not a message", text)
	case tail == leaderCheckText:
		m.Key = []byte(LeaderCheckKey)
		m.Token = LeaderCheckToken
	case layouts[m.Op].hasKey():
		m.Key = []byte(tail)
	case m.Op == OpChallenge:
		m.Key = []byte(ChallengeName)
		m.Text = []byte(tail)
	case tail != "":
		m.Text = []byte(tail)
	}

	targets := map[string]any{
		"token": &m.Token, "owner": &m.Owner, "wait": &m.Wait, "lease": &m.Lease, "id": &m.ID, "slot": &m.Slot,
	}
	for _, field := range fields[1:] {
		name, value, _ := strings.Cut(field, " ")
		if targets[name] == nil {
			return Message{}, fmt.Errorf("wire: %q has unknown field %q", text, name)
		}
		if _, err := fmt.Sscan(value, targets[name]); err != nil {
			return Message{}, fmt.Errorf("wire: %q: %s: %w", text, name, err)
		}
	}
	return m, nil
}
