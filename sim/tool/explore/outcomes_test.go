package explore

import (
	"slices"
	"strings"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/internal/cluster"
)

// remembering is a client whose state includes the outcomes that its callers got.
type remembering struct {
	*core.Client
	got [2]string // indexed by caller
}

func (r *remembering) Step(now trace.Time, in *adapter.Input) ([]adapter.Effect, error) {
	effects, err := r.Client.Step(now, in)
	for _, e := range effects {
		if e.Kind == adapter.Return && e.Op != trace.CloseOp {
			caller, _ := trace.CallerOf(e.Op)
			r.got[caller] += e.Outcome.String() + " " + e.Cause.String() + ", "
		}
	}
	return effects, err
}

func (r *remembering) CopyFrom(src adapter.Client) {
	from := src.(*remembering)
	r.Client.CopyFrom(from.Client)
	r.got = from.got
}

func (r *remembering) AppendState(now trace.Time, dst []byte) []byte {
	return append(r.Client.AppendState(now, dst), strings.Join(r.got[:], "\x00")...)
}

// collectOutcomes returns a cluster that adds the combination of outcomes of each complete run to all. It ignores which
// caller got which, because symmetry reduction does not preserve that.
func collectOutcomes(all map[string]bool) *cluster.Cluster {
	a := *core.Default
	a.New = func() adapter.Client { return &remembering{Client: core.Default.New().(*core.Client)} }
	c := cluster.New(&a)
	c.SetTrace(func(e *trace.Event) {
		if e.Kind != trace.RunEnded {
			return
		}
		var got []string
		for i := range c.Params().Clients {
			got = append(got, c.Client(i).(*remembering).got[:]...)
		}
		slices.Sort(got)
		all[strings.Join(got, "; ")] = true
	})
	return c
}
