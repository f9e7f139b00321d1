package history

import (
	"bufio"
	"cmp"
	"fmt"
	"io"

	"ticketing/model"
)

// WriteText writes h, which must be valid, in the text format. It returns the first error from w.
func WriteText(w io.Writer, h *model.History) error {
	out := bufio.NewWriter(w) // keeps the first error for Flush
	lane := "unrecorded"
	if h.Header.LaneRecorded {
		lane = "recorded"
	}
	fmt.Fprintf(out, "ticketing-history %d drift %d uncertainty %d lane %s",
		version, h.Header.DriftPPM, h.Header.UncertaintyNanos, lane)
	if h.Header.Tokens != model.TokensGlobal {
		fmt.Fprint(out, " tokens ", h.Header.Tokens)
	}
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

// formatOp returns op in the text format.
func formatOp(h *model.History, op *model.Op) string {
	start := fmt.Sprintf("%v c%d %s %v %v", op.Kind, op.Client, h.Keys[op.Key], op.Call, op.Return)
	token := cmp.Or[any](tokenValue(h, op), absent)
	switch {
	case op.Kind == model.Renew:
		return fmt.Sprintf("%s token %v lease %v %v", start, token, leaseValue(op), op.Outcome)
	case op.Lane:
		return fmt.Sprintf("%s token %v tries %d lane %v", start, token, op.Tries, op.Outcome)
	case op.Kind == model.Release:
		return fmt.Sprintf("%s token %v tries %d %v", start, token, op.Tries, op.Outcome)
	case op.Lease != 0:
		return fmt.Sprintf("%s wait %d %v %v lease %v", start, op.Wait, op.Outcome, token, leaseValue(op))
	}
	return fmt.Sprintf("%s wait %d %v", start, op.Wait, op.Outcome)
}

// tokenValue returns the token of op as a number or a string, or nil if it has none.
func tokenValue(h *model.History, op *model.Op) any {
	switch {
	case op.Token == 0:
		return nil
	case h.Header.Tokens == model.TokensUnordered:
		return h.OpaqueTokens[op.Token-1]
	}
	return op.Token
}

// leaseValue returns the lease of op as a number or a string, or nil if it has none.
func leaseValue(op *model.Op) any {
	switch op.Lease {
	case 0:
		return nil
	case model.LeaseNone:
		return "none"
	case model.LeaseUnknown:
		return "unknown"
	}
	return op.Lease
}
