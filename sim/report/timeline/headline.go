package timeline

import (
	"fmt"
	"slices"
	"strings"

	"ticketing/client/wire"
	"ticketing/model/trace"
)

// divergence is what a headline is made from.
type divergence struct {
	got, want []trace.Event // see trace.Failure
	reply     string        // names the reply that the client was handling
	resent    bool          // whether the client had written got[0] before
}

// headline says in one sentence how the client's effects differ from the reference model's.
func (d *divergence) headline() string {
	got, want := first(d.got), first(d.want)
	if !sameEffect(&got, &want) && hasEffect(d.want, got) && hasEffect(d.got, want) {
		return fmt.Sprintf("%s before %s, instead of after", actionText(got), actionText(want))
	}
	if got.Kind == trace.OutcomeReached {
		return d.wrongOutcome(got, want)
	}
	if i := slices.IndexFunc(d.want, needsReply); i >= 0 {
		return fmt.Sprintf("%s does not settle %s", d.reply, callText(d.want[i]))
	}
	if got.Kind == want.Kind {
		return wrongDetails(got, want)
	}

	switch {
	case want.Kind == trace.ConnClosed:
		return fmt.Sprintf("the client keeps %s open instead of closing it (%v)", connText(want), want.Reason)
	case got.Kind == trace.ConnClosed:
		return fmt.Sprintf("the client closes %s (%v) instead of keeping it", connText(got), got.Reason)
	case want.Kind == trace.OutcomeReached:
		return fmt.Sprintf("%s stays pending instead of ending as %s", callText(want), want.OutcomeText())
	case got.Kind == trace.DialStarted:
		return fmt.Sprintf("the client dials node %d too early", got.Node)
	case want.Kind == trace.DialStarted:
		return fmt.Sprintf("the client does not dial node %d, although a request waits", want.Node)
	case got.Kind == trace.FrameWritten && got.Frame == wire.OpNone:
		return "the client sends a malformed line"
	case d.resent:
		return fmt.Sprintf("the client sends %q twice", got.Label())
	case got.Kind == trace.FrameWritten:
		return fmt.Sprintf("the client sends %q when the reference model does not", got.Label())
	}
	return fmt.Sprintf("the client does not send %q", want.Label())
}

// wrongOutcome is the headline for an outcome that only the client reported.
func (d *divergence) wrongOutcome(got, want trace.Event) string {
	call := callText(got)
	unmatched := func(e trace.Event) bool { return e.Reason == trace.ReasonUnmatched }
	switch {
	case needsReply(got) && slices.ContainsFunc(d.want, unmatched):
		return fmt.Sprintf("%s settles %s, but is not for it", d.reply, call)
	case needsReply(got) && want.Kind != trace.OutcomeReached:
		return fmt.Sprintf("%s ends as %v without a valid reply", call, got.Outcome)
	}

	i := slices.IndexFunc(d.want, func(e trace.Event) bool { return e.Kind == got.Kind && e.Op == got.Op })
	switch {
	case want.Kind == got.Kind && (i < 0 || i > 0 && sameEffect(&got, &d.want[i])):
		return fmt.Sprintf("%s ends instead of %s", call, callText(want))
	case i < 0:
		return fmt.Sprintf("%s ends as %s instead of staying pending", call, got.OutcomeText())
	}

	switch want = d.want[i]; {
	case got.Outcome == trace.NotSent && want.Outcome == trace.Indeterminate:
		return call + " ends as not-sent, although it may have been sent"
	case got.Outcome == trace.Indeterminate && want.Outcome == trace.NotSent:
		return call + " ends as indeterminate, although no byte was sent"
	case sameEffect(&got, &want):
		return reordered
	case got.Outcome == want.Outcome && got.Token == want.Token && got.Lease != want.Lease:
		return fmt.Sprintf("%s reports a lease of %d ms instead of %d ms", call, got.Lease, want.Lease)
	case got.Outcome == want.Outcome && got.Tries != want.Tries:
		return fmt.Sprintf("%s reports %d tries instead of %d", call, got.Tries, want.Tries)
	}
	return fmt.Sprintf("%s ends as %s instead of %s", call, got.OutcomeText(), want.OutcomeText())
}

// reordered is the headline if both sides begin with the same effect.
const reordered = "the client repeats or reorders its effects"

// wrongDetails is the headline for two dials, two closes or two frames that differ.
func wrongDetails(got, want trace.Event) string {
	switch {
	case got.Conn != want.Conn:
		return fmt.Sprintf("the client uses %s instead of %s", connText(got), connText(want))
	case got.Node != want.Node:
		return fmt.Sprintf("the client dials node %d instead of node %d", got.Node, want.Node)
	case got.Reason != want.Reason:
		return fmt.Sprintf("the client closes %s as %v instead of %v", connText(got), got.Reason, want.Reason)
	case got.Kind == trace.ConnClosed && len(want.Word) > 0:
		return fmt.Sprintf("the client takes %s for the address of a node", trace.Shorten(string(want.Word)))
	case got.Kind == trace.ConnClosed && len(got.Word) > 0:
		return fmt.Sprintf("the client does not know that %s is the address of a node", trace.Shorten(string(got.Word)))
	case got.Frame != want.Frame || got.Key != want.Key || got.Token != want.Token:
		return fmt.Sprintf("the client sends %q instead of %q", got.Label(), want.Label())
	case got.OwnerText() != want.OwnerText():
		return fmt.Sprintf("the client sends %q with owner %s instead of %s",
			got.Label(), got.OwnerText(), want.OwnerText())
	case got.Owner != want.Owner: // the shortened names hide the difference
		return fmt.Sprintf("the client sends %q with another owner than the reference model", got.Label())
	case got.Wait != want.Wait:
		return fmt.Sprintf("the client sends %q with wait %d ms instead of %d ms", got.Label(), got.Wait, want.Wait)
	case got.Lease != want.Lease:
		return fmt.Sprintf("the client sends %q with lease %d ms instead of %d ms", got.Label(), got.Lease, want.Lease)
	}
	return reordered
}

// first returns the first effect, or the zero Event if there is none.
func first(effects []trace.Event) trace.Event {
	if len(effects) == 0 {
		return trace.Event{}
	}
	return effects[0]
}

// needsReply reports whether e is an outcome that only a reply can justify.
func needsReply(e trace.Event) bool {
	switch e.Outcome {
	case trace.Granted, trace.TimedOut, trace.Busy, trace.Released, trace.NotFound:
		return true
	}
	return false
}

// sameEffect reports whether two events describe the same effect, whenever each happened.
func sameEffect(a, b *trace.Event) bool {
	if a.Kind != b.Kind || a.Client != b.Client || a.Conn != b.Conn || a.Token != b.Token || a.Lease != b.Lease {
		return false
	}
	if a.Kind == trace.FrameWritten {
		return a.Frame == b.Frame && a.Key == b.Key && a.Owner == b.Owner
	}
	return a.Op == b.Op && a.Outcome == b.Outcome && a.Cause == b.Cause && a.Tries == b.Tries && a.Resent == b.Resent
}

// hasEffect reports whether e is among the effects.
func hasEffect(effects []trace.Event, e trace.Event) bool {
	return slices.ContainsFunc(effects, func(other trace.Event) bool { return sameEffect(&other, &e) })
}

// actionText describes an effect as a clause. For an outcome, it says only that the call ends.
func actionText(e trace.Event) string {
	if e.Kind == trace.OutcomeReached {
		return callText(e) + " ends"
	}
	return e.String()
}

func callText(e trace.Event) string { return "the " + trace.OperationText(e.Client, e.Op) }

func connText(e trace.Event) string { return "connection " + trace.NumberText(uint64(e.Conn)) }

func capitalize(s string) string { return strings.ToUpper(s[:1]) + s[1:] }
