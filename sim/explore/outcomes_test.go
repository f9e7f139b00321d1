package explore

import (
	"slices"
	"strings"

	"ticketing/checker/invariant"
	"ticketing/model/trace"
	"ticketing/sim/clock"
)

// outcomes is a monitor that collects the combinations of outcomes that callers can get. It ignores which caller got
// which, because symmetry reduction does not preserve that.
type outcomes struct {
	all     map[string]bool // shared by all clusters of a search
	callers int             // callers per client
	got     []string        // outcomes so far, indexed by caller
}

func (o *outcomes) Reset(p invariant.Config) {
	o.callers, o.got = p.Callers, make([]string, p.Clients*p.Callers)
}

func (o *outcomes) Observe(e *trace.Event) {
	switch {
	case e.Kind == trace.OutcomeReached && e.Outcome != trace.Closed:
		caller, _ := trace.CallerOf(e.Op)
		o.got[int(e.Client)*o.callers+caller] += e.Outcome.String() + " " + e.Cause.String() + ", "
	case e.Kind == trace.RunEnded:
		o.all[strings.Join(slices.Sorted(slices.Values(o.got)), "; ")] = true
	}
}

func (o *outcomes) Wants(k trace.Kind) bool {
	return k == trace.OutcomeReached || k == trace.RunEnded
}

func (o *outcomes) Failure() *trace.Failure { return nil }

func (o *outcomes) CopyFrom(src invariant.Monitor) {
	from := src.(*outcomes)
	o.callers, o.got = from.callers, append(o.got[:0], from.got...)
}

func (o *outcomes) AppendState(_ clock.Time, dst []byte) []byte {
	return append(dst, strings.Join(o.got, "\x00")...)
}
