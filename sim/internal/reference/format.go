package reference

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"strings"
	"time"

	"ticketing/client/demux"
	"ticketing/client/wire"
)

func formatDeadline(t demux.Time) string {
	if t == demux.Never {
		return "an input arrives"
	}
	return time.Duration(t).String()
}

func formatEffects(effects []demux.Effect) string {
	var texts []string
	for _, e := range effects {
		texts = append(texts, FormatEffect(e, nil))
	}
	return cmp.Or(strings.Join(texts, "; "), "nothing more")
}

// FormatEffect formats an effect as one line, without the secret or its digest (rule redact). A dial shows its
// address from addrs, or the index of the address if addrs is nil.
func FormatEffect(e demux.Effect, addrs []string) string {
	switch e.Kind {
	case demux.EffectDial:
		if addrs != nil {
			return fmt.Sprintf("dial %d %s", e.Gen, addrs[e.Addr])
		}
		return fmt.Sprintf("dial %d addr=%d", e.Gen, e.Addr)
	case demux.EffectWrite:
		return fmt.Sprintf("write %d: %s", e.Gen, formatFrames(e.Data, wire.ParseFromClient))
	case demux.EffectClose:
		if e.Data != nil {
			return fmt.Sprintf("close %d %v to %q", e.Gen, e.Reason, e.Data)
		}
		return fmt.Sprintf("close %d %v", e.Gen, e.Reason)
	case demux.EffectComplete:
		return fmt.Sprintf("complete %d %v%s", e.Op, e.Outcome, formatDetails(e))
	}
	return fmt.Sprintf("effect %d", e.Kind)
}

func formatDetails(e demux.Effect) (s string) {
	if e.Cause != demux.CauseNone {
		s += " " + e.Cause.String()
	}
	if e.Token != 0 || e.Lease != 0 {
		s += fmt.Sprintf(" token=%d lease=%d", e.Token, e.Lease)
	}
	if e.Tries != 0 {
		s += fmt.Sprintf(" tries=%d", e.Tries)
	}
	if e.Resent {
		s += " resent"
	}
	return s
}

// formatFrames formats the frames in data. Of bytes that are no frame, it shows only the number (rule redact).
func formatFrames(data []byte, parse wire.Parser) string {
	var texts []string
	for frame, m := range split(data, parse) {
		if m.Op == wire.OpNone {
			texts = append(texts, fmt.Sprintf("%d bytes that are no complete frame", len(frame)))
		} else {
			texts = append(texts, m.String())
		}
	}
	return strings.Join(texts, " | ")
}

// parseFromServer is a [wire.Parser] for a reply or a challenge.
func parseFromServer(buf []byte, m *wire.Message) (int, error) {
	n, err := wire.ParseReply(buf, m)
	if errors.Is(err, wire.ErrOp) {
		return wire.ParseChallenge(buf, m)
	}
	return n, err
}

// split yields the bytes and the message of each frame in data. An invalid or incomplete frame extends to the end of
// data, and has the zero Message.
func split(data []byte, parse wire.Parser) iter.Seq2[string, wire.Message] {
	return func(yield func(string, wire.Message) bool) {
		for rest := data; len(rest) > 0; {
			var m wire.Message
			n, _ := parse(rest, &m)
			n = cmp.Or(n, len(rest))
			if !yield(string(rest[:n]), m) {
				return
			}
			rest = rest[n:]
		}
	}
}

// FormatInput formats an input as one line. It assumes that received bytes begin with a frame.
func FormatInput(in *demux.Input) string {
	switch in.Kind {
	case demux.InputAcquire:
		return fmt.Sprintf("acquire %d key=%s wait=%d lease=%d deadline=%d",
			in.Op, in.Key, in.Wait, in.Lease, in.Deadline)
	case demux.InputRelease:
		return fmt.Sprintf("release %d key=%s token=%d", in.Op, in.Key, in.Token)
	case demux.InputReceived:
		return fmt.Sprintf("received %d: %s", in.Gen, formatFrames(in.Data, parseFromServer))
	case demux.InputWrote:
		return fmt.Sprintf("wrote %d n=%d failed=%v", in.Gen, in.N, in.Failed)
	case demux.InputTick:
		return "tick"
	}

	names := [...]string{demux.InputCancel: "cancel", demux.InputClose: "close", demux.InputOpened: "opened",
		demux.InputClosed: "closed"}
	return fmt.Sprintf("%s %d", names[in.Kind], max(uint64(in.Op), uint64(in.Gen)))
}
