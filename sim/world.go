package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ticketing/checker/invariant"
	"ticketing/client/demux"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/sim/clock"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/reference"
)

// NewCluster makes a world whose clients run the cores that newCore makes, each in step with the specification. Its
// Failure is the first difference between them, or the first contradiction that an audit found.
func NewCluster(newCore cluster.NewCore) *cluster.Cluster {
	s := &specification{}
	s.world = cluster.New(func(o demux.Options) (demux.Core, error) {
		core, err := newCore(o)
		if err != nil {
			return nil, err
		}
		specified, err := reference.New(o)
		if err != nil {
			return nil, err
		}
		return reference.NewLockstep(core, specified), nil
	}, append([]invariant.Monitor{s}, invariant.All()...)...)
	return s.world
}

// specification reports the first step in which a client of its world did not do what the specification does. The pairs
// of cores compare; it has no state of its own.
type specification struct{ world *cluster.Cluster }

func (s *specification) Failure() *trace.Failure {
	for i := range s.world.Params().Clients {
		if d := s.world.Core(i).(*reference.Lockstep).Divergence(); d != nil {
			return &trace.Failure{Property: Divergence, At: s.world.Now(), Step: s.world.Steps(), Evidence: s.facts(i, d),
				Rule: d.Rule, Client: i}
		}
	}
	return nil
}

// facts are the rule that client i does not follow, what it was given, what it did, and what the protocol asks for.
func (s *specification) facts(i int, d *reference.Divergence) []string {
	words := func(effects []demux.Effect, wait demux.Time) string {
		var all []string
		for k := range effects {
			all = append(all, s.world.EffectText(i, &effects[k]))
		}
		if len(d.Extra)+len(d.Missing) == 0 {
			all = append(all, s.world.WaitText(i, wait))
		}
		return cmp.Or(strings.Join(all, "; "), "nothing more")
	}
	asked := words(d.Missing, d.WantDeadline)
	switch {
	case len(d.Extra)+len(d.Missing) == 0:
		e := s.world.Core(i).(*reference.Lockstep).WaitsFor(d.WantDeadline)
		asked += ", because " + s.world.EntryText(i, &e)
	case len(d.Extra) > 0 && d.WantDeadline > 0:
		asked = fmt.Sprintf("this dial %s later", trace.Span(clock.Time(d.WantDeadline-d.Now)))
	}
	facts := []string{"when " + s.world.InputText(i, &d.Input)}
	if d.Rule != "" {
		facts = slices.Insert(facts, 0, "rule "+d.Rule+": "+rule.Find(d.Rule).Text)
	}
	if d.State != nil {
		return append(facts, s.world.ApartText(i, d.State))
	}
	return append(facts, "the client did: "+words(d.Extra, d.GotDeadline), "the protocol asks for: "+asked)
}

// Wants implements cluster.Listener: it observes nothing.
func (s *specification) Wants(trace.Kind) bool                       { return false }
func (s *specification) Reset(invariant.Config)                      {}
func (s *specification) Observe(*trace.Event)                        {}
func (s *specification) CopyFrom(invariant.Monitor)                  {}
func (s *specification) AppendState(_ clock.Time, dst []byte) []byte { return dst }
