package history

import (
	"bufio"
	"fmt"
	"io"

	"ticketing/model"
)

// WriteText writes h, which must be valid, as a history file. It returns the first error from w.
func WriteText(w io.Writer, h *model.History) error {
	out := bufio.NewWriter(w) // Flush reports the first write error
	lane := "unrecorded"
	if h.Header.LaneRecorded {
		lane = "recorded"
	}
	fmt.Fprintf(out, "ticketing-history %d drift %d lane %s", version, h.Header.DriftPPM, lane)
	if h.Header.CheckTimeouts {
		fmt.Fprint(out, " timeouts checked")
	}
	fmt.Fprintln(out)

	for _, key := range h.Keys {
		fmt.Fprintln(out, "key", key)
	}
	for i := range h.Ops {
		fmt.Fprintln(out, formatOp(h, &h.Ops[i]))
	}
	for _, t := range h.Taints {
		fmt.Fprintln(out, "taint", h.Keys[t.Key], t.Token)
	}
	return out.Flush()
}

// formatOp formats op as a line in a history file.
func formatOp(h *model.History, op *model.Op) string {
	start := fmt.Sprintf("%v c%d %s %v %v", op.Kind, op.Client, h.Keys[op.Key], op.Call, op.Return)
	switch {
	case op.Lane:
		return fmt.Sprintf("%s token %d tries %d lane %v", start, op.Token, op.Attempts, op.Outcome)
	case op.Kind == model.Release:
		return fmt.Sprintf("%s token %d tries %d %v", start, op.Token, op.Attempts, op.Outcome)
	case op.Token != 0:
		return fmt.Sprintf("%s wait %d %v %s", start, op.Wait, op.Outcome, formatGrant(op))
	}
	return fmt.Sprintf("%s wait %d %v", start, op.Wait, op.Outcome)
}

// formatGrant formats the token and lease of an acquire, followed by any optional fields.
func formatGrant(op *model.Op) string {
	text := fmt.Sprintf("%d lease %d", op.Token, op.Lease)
	if op.WriteDelay != 0 {
		text += fmt.Sprint(" written ", op.WriteDelay)
	}
	if op.Validity != 0 {
		text += fmt.Sprint(" valid ", op.Validity)
	}
	return text
}
