package scenario

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/trace"
	"ticketing/sim/adapter/core"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/spec"
)

// A finder searches a scope for a path that has some events in a given order, possibly with others between them.
type finder struct {
	missing Goal // the events that the current path still lacks
	path    []*cluster.Cluster
	seen    map[string]bool
}

// nameOf returns the kind, the outcome or the fault of e.
func nameOf(e *trace.Event) string {
	name := e.Kind.String()
	switch e.Kind {
	case trace.OutcomeReached:
		name = e.Outcome.String()
	case trace.FaultInjected:
		name = e.Fault.String()
	case trace.FrameWritten:
		if e.LeaderCheck {
			name = "leader-check"
		}
	}
	return name
}

func (f *finder) observe(e *trace.Event) {
	if len(f.missing) > 0 && f.missing[0].Is(e) {
		f.missing = f.missing[1:]
	}
}

// at returns the state at a depth of the current path.
func (f *finder) at(depth int) *cluster.Cluster {
	if depth == len(f.path) {
		f.path = append(f.path, cluster.New(core.Default))
		f.path[depth].SetTrace(f.observe)
	}
	return f.path[depth]
}

// search reports whether the missing events can follow the state at depth.
func (f *finder) search(depth int) bool {
	from, next, missing := f.at(depth), f.at(depth+1), f.missing
	key := string(from.AppendState([]byte{byte(len(missing))}))
	if f.seen[key] || from.StartedOutOfOrder() {
		return false
	}
	f.seen[key] = true

	var choices choice.Odometer
	for choices.Next() {
		f.missing = missing
		next.CopyFrom(from)
		next.SetSource(&choices)
		if next.Step() && (len(f.missing) == 0 || f.search(depth+1)) {
			return true
		}
	}
	return false
}

// reaches reports whether any path of scope reaches goal.
func reaches(scope *Scenario, goal Goal) bool {
	p := scope.Draw(&choice.Replay{}, core.Default, spec.Spec{})
	f := finder{seen: map[string]bool{}}

	// A few random paths are only a shortcut: they often find what the systematic search comes to last.
	for seed := range uint64(500) {
		var src choice.Seeded
		src.Reset(seed)
		f.missing = goal
		c := f.at(0)
		for c.Reset(&p, &src); !c.StartedOutOfOrder() && c.Step(); {
		}
		if len(f.missing) == 0 {
			return true
		}
	}

	f.missing = goal
	f.at(0).Reset(&p, &choice.Replay{})
	return f.search(0)
}

func TestScopesReachTheirSituations(t *testing.T) {
	for _, c := range []struct{ scope, events string }{
		{"queue", "acquire-queued busy timed-out"},
		{"queue", "acquire-queued release-called lock-granted granted"},
		{"queue", "acquire-queued cancel-called indeterminate"},
		{"waiters", "acquire-queued acquire-queued timed-out lock-granted"},
		{"lease-expiry", "granted granted release-called release-called not-found"},
		{"overtaking", "lock-granted lock-granted granted granted release-called"},
		{"overtaking", "server.hold-reply lock-granted granted granted release-called"},
		{"overtaking", "server.reorder granted"},
		{"overtaking", "server.keep-alive net.split granted"},
		{"overtaking", "net.join granted granted"},
		{"partial-write", "frame-unsent dial-started net.reset indeterminate"},
		{"generations", "net.linger dial-started granted conn-ended"},
		{"generations", "net.zero-window net.unanswered indeterminate"},
		{"handshake", "server.late-challenge granted"},
		{"handshake", "server.bad-challenge server.no-challenge not-sent"},
		{"handshake", "net.dial-hole net.late-open conn-opened"},
		{"deadlines", "net.zero-window not-sent"},
		{"deadlines", "net.stall-wrote cancel-called indeterminate"},
		{"overdue", "acquire-queued timer-fired leader-check timed-out"},
		{"overdue", "server.hold-reply indeterminate lock-freed"},
		{"releases", "release-called release-called cancel-called indeterminate released"},
		{"releases", "cancel-called indeterminate release-ended"},
		{"releases", "server.drop-reply conn-ended cancel-called indeterminate"},
		{"full-tables", "granted granted release-called release-called released released"},
		{"orphan", "acquire-queued indeterminate release-called lock-granted"},
		{"lane", "grant-orphaned grant-orphaned leader-check"},
		{"close", "dial-started close-called not-sent"},
		{"close", "acquire-queued close-called indeterminate"},
		{"close", "timed-out release-called close-called released"},
		{"close", "close-called indeterminate lock-granted lock-freed closed"},
		{"close", "close-called release-called released closed"},
		{"drain", "close-called close-repeated"},
		{"drain", "close-called closed release-called not-sent"},
		{"drain", "close-called release-called cancel-called closed"},
	} {
		t.Run(c.scope, func(t *testing.T) {
			scope, ok := Find(c.scope)
			require.True(t, ok)
			var goal Goal
			for name := range strings.FieldsSeq(c.events) {
				goal = append(goal, Milestone{Is: func(e *trace.Event) bool { return nameOf(e) == name }})
			}
			require.True(t, reaches(scope, goal), "no path has %s", c.events)
		})
	}
}
