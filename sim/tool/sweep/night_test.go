package sweep

import (
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/rule"
	"ticketing/sim"
	"ticketing/sim/spec"
	"ticketing/sim/tool/exit"
)

// nightPlan returns a sweep of one seed of the correct client.
func nightPlan(dir, night string) *Plan {
	plan := PlanOf(dir, contended, Flags{Seeds: Range{To: 1}}, Inputs{Client: correct.built()})
	plan.Night = night
	return plan
}

func mustRun(t *testing.T, plan *Plan) *Result {
	r, err := plan.Run(t.Context())
	require.NoError(t, err)
	return r
}

func TestFailedNightStaysFailed(t *testing.T) {
	once := Finding{ID: "panic", Runs: 1, Example: sim.Result{Verdict: sim.Violation, Property: "panic"}}
	failures := map[string]func(*Result){
		"violation":      func(r *Result) { r.Verdict = &Verdict{Status: exit.Violation} },
		"internal error": func(r *Result) { r.Verdict = &Verdict{Status: exit.Internal} },
		"unfinished":     func(r *Result) { r.Verdict, r.Unconfirmed = nil, []Finding{once} },
		"seedless crash": func(r *Result) { r.Verdict, r.UnconfirmedCrash = nil, "exit status 7" },
		"missed probe": func(r *Result) {
			r.Verdict, r.Spec, r.Probes = nil, sim.Spec{Scenario: spec.Mix}, map[string]uint64{"match/acquire": 0}
			r.Seeds, r.Verdicts[sim.Pass] = 10_000, 10_000
		},
	}
	load := func(in Inputs, err error) func(*Plan) {
		return func(p *Plan) { p.Load = func() (Inputs, error) { return in, err } }
	}
	for name, fail := range failures {
		failed := mustRun(t, nightPlan(t.TempDir(), "mon"))
		fail(failed)
		writeResult(t, failed, 1)
		requireStands := func(what string, change func(*Plan)) {
			plan, before := nightPlan(failed.Dir, "mon"), numbersIn(t, failed.Dir)
			var phases []Phase
			plan.Watcher = phaseWatcher(func(p Phase) { phases = append(phases, p) })
			change(plan)
			r, _ := plan.Run(t.Context())
			require.Equal(t, []Phase{Standing}, phases, "%s, then %s", name, what)
			require.Equal(t, failed.CheckSaved(), r.CheckSaved())
			require.Equal(t, before, numbersIn(t, failed.Dir))
		}

		requireStands("other code", load(Inputs{Client: version{9, correct.client}.built()}, nil))
		requireStands("a known list", load(Inputs{Client: correct.built(), Known: "panic"}, nil))
		requireStands("bad input", load(Inputs{}, os.ErrInvalid))
		requireStands("other flags", func(p *Plan) { p.Flags.Seeds.To++ })
		requireStands("another client", func(p *Plan) { p.Spec.Client = "full" })
		for _, night := range []string{"tue", ""} {
			require.True(t, mustRun(t, nightPlan(failed.Dir, night)).Passed())
			requireStands("another night", func(*Plan) {})
		}

		// An earlier version let the night go on.
		passed := mustRun(t, nightPlan(t.TempDir(), "mon"))
		passed.Dir = failed.Dir
		writeResult(t, passed, 4)
		requireStands("a pass", func(*Plan) {})
	}
}

func TestUnfinishedSweepThatHasFailedIsContinued(t *testing.T) {
	dir, first := interrupted(t)
	first.Verdicts = map[sim.Verdict]uint64{sim.Violation: first.Seeds}
	first.Flags = Flags{Seeds: Range{From: first.First, To: first.First + first.Seeds + 1}}
	writeResult(t, first, 1)

	plan := nightPlan(dir, first.Night)
	plan.Flags = first.Flags
	r := mustRun(t, plan)
	require.Equal(t, first.Seeds+1, r.Seeds)
	require.Equal(t, exit.Violation, r.Verdict.Status)
	require.Equal(t, []int{1}, numbersIn(t, dir))
}

func TestPassStandsOnlyForTheSameSweep(t *testing.T) {
	for name, change := range map[string]func(*Plan){
		"code":         func(p *Plan) { p.Load = func() (Inputs, error) { return Inputs{Client: busy.built()}, nil } },
		"flags":        func(p *Plan) { p.Flags.Seeds.To++ },
		"named checks": func(p *Plan) { p.Named = []spec.Checks{spec.Checks(rule.SetOf("orphan"))} },
		"driver":       func(*Plan) {},
	} {
		plan := nightPlan(t.TempDir(), "mon")
		first := mustRun(t, plan)
		require.True(t, first.Passed())
		if name == "driver" {
			plan.Spec.Driver, first.Driver = "./driver", "./driver"
			writeResult(t, first, 1)
		}
		change(plan)
		mustRun(t, plan)
		require.Equal(t, []int{1, 2}, numbersIn(t, plan.Dir), name)
	}
}

func TestDirectoryKeepsTheLatestFailedNights(t *testing.T) {
	r := mustRun(t, nightPlan(t.TempDir(), ""))
	r.Verdict.Status = exit.Violation
	// Only the first files have a night. They are one too many.
	for n := 1; n <= 3*resultsMax; n++ {
		if r.Night = ""; n <= resultsMax+1 {
			r.Night = fmt.Sprint(n)
		}
		writeResult(t, r, n)
	}
	mustRun(t, nightPlan(r.Dir, ""))

	numbers := numbersIn(t, r.Dir)
	require.Len(t, numbers, 2*resultsMax)
	require.Equal(t, 2, numbers[0])
	require.False(t, mustRun(t, nightPlan(r.Dir, "2")).Passed())
}
