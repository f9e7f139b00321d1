package shrink_test

import (
	"cmp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/fault"
	"ticketing/sim/engine/choice"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/tool/internal/shrink"
)

var (
	labelSize  = choice.Label{Stream: choice.Scenario, Name: "scenario.size"}
	labelStep  = choice.Label{Stream: choice.Schedule, Name: "toy.step"}
	labelFault = choice.Label{Stream: choice.Network, Name: "toy.fault"}
	labelLevel = choice.Label{Stream: choice.Network, Name: "toy.level"}
)

// toy simulates up to 40 or 80 steps of four kinds. A step of kind 3 may inject a fault of severity 0 to 5. The run
// fails at the second fault of severity above 2.
func toy(src choice.Source, stepsMax int64) shrink.Outcome {
	steps := int64(0)
	size := int64(40 * (1 + src.Choose(labelSize, 2)))
	severe := 0
	for steps < min(size, stepsMax) {
		steps++
		if src.Choose(labelStep, 4) == 3 && src.Choose(labelFault, 2) == 1 && src.Choose(labelLevel, 6) > 2 {
			severe++
		}
		if severe == 2 {
			return shrink.Outcome{Fails: true, Steps: steps}
		}
	}
	return shrink.Outcome{Steps: steps}
}

// A simulation is a [shrink.Run] with only one scenario.
type simulation func(src choice.Source, stepsMax int64) shrink.Outcome

// shrinkToy shrinks a run of a simulation, with an ample budget unless o sets one.
func shrinkToy(draws []choice.Draw, simulate simulation, o shrink.Options) (shrink.Result, error) {
	o.Steps = cmp.Or(o.Steps, 100_000_000)
	run := func(_ string, src choice.Source, stepsMax int64) shrink.Outcome { return simulate(src, stepsMax) }
	return shrink.Shrink(shrink.Recording{Draws: draws}, run, o)
}

// record runs one seed, and returns its draws and its outcome.
func record(run simulation, seed uint64) ([]choice.Draw, shrink.Outcome) {
	var src choice.Seeded
	src.Reset(seed)
	r := choice.Recorder{Source: &src}
	outcome := run(&r, 1<<60)
	return r.Draws, outcome
}

// failingToy returns the draws of a failing run of toy. Each sample has its own range of seeds.
func failingToy(t *testing.T, sample uint64) (draws []choice.Draw) {
	const seeds = 100
	seedtest.Find(t, seeds, "fails after step 10", func(seed uint64) bool {
		var o shrink.Outcome
		draws, o = record(toy, sample*seeds+seed)
		return o.Fails && o.Steps > 10
	})
	return draws
}

func TestShrinkFindsTheShortest(t *testing.T) {
	for sample := range uint64(50) {
		draws := failingToy(t, sample)
		before := append([]choice.Draw(nil), draws...)
		got, err := shrinkToy(draws, toy, shrink.Options{})
		require.NoError(t, err)
		require.Len(t, got.Draws, 7, "sample %d: the size, and three draws for each severe fault", sample)
		require.Zero(t, got.Draws[0].Value)
		require.Equal(t, int64(2), got.Steps)
		require.True(t, got.Minimal)
		require.Equal(t, before, draws, "the input must not be modified")
	}
}

// The result replays without divergence, even if the search was stopped early.
func TestResultReplaysExactly(t *testing.T) {
	for runs := 1; runs < 60; runs++ {
		got, err := shrinkToy(failingToy(t, 0), toy, shrink.Options{Steps: int64(runs)})
		require.NoError(t, err)
		var r choice.Replay
		r.Reset(got.Draws)
		require.Equal(t, shrink.Outcome{Fails: true, Steps: got.Steps}, toy(&r, 1<<60))
		require.Nil(t, r.Divergence())
		require.Zero(t, r.Left())
	}
}

func TestShrinkIsDeterministic(t *testing.T) {
	a, err := shrinkToy(failingToy(t, 0), toy, shrink.Options{})
	require.NoError(t, err)
	b, err := shrinkToy(failingToy(t, 0), toy, shrink.Options{})
	require.NoError(t, err)
	require.Equal(t, a, b)
}

func TestBoundsEndTheSearch(t *testing.T) {
	draws := failingToy(t, 0)
	total := int64(0)
	got, err := shrinkToy(draws, func(src choice.Source, stepsMax int64) shrink.Outcome {
		require.Less(t, total, int64(100))
		o := toy(src, stepsMax)
		total += o.Steps
		return o
	}, shrink.Options{Steps: 100})
	require.NoError(t, err)
	require.GreaterOrEqual(t, total, int64(100))
	require.False(t, got.Minimal)

	polls, runs := 0, 0
	got, err = shrinkToy(draws, func(src choice.Source, stepsMax int64) shrink.Outcome {
		runs++
		return toy(src, stepsMax)
	}, shrink.Options{Progress: func(int64, *shrink.Recording) bool { polls++; return polls < 5 }})
	require.NoError(t, err)
	require.LessOrEqual(t, runs, 5)
	require.False(t, got.Minimal)
}

func TestPassingRunIsRejected(t *testing.T) {
	_, err := shrinkToy(nil, toy, shrink.Options{})
	require.ErrorIs(t, err, shrink.ErrPasses)
}

// lottery simulates 10, 20, 30 or 40 steps and fails at the end of one run in a thousand. Failure depends on a hash of
// all draws, so editing a failing run rarely yields another.
func lottery(src choice.Source, stepsMax int64) shrink.Outcome {
	steps := int64(0)
	size := 10 * int64(1+src.Choose(labelSize, 4))
	h := uint64(0)
	for steps < min(size, stepsMax) {
		steps++
		h = (h ^ uint64(src.Choose(labelLevel, 6))) * 0x9e3779b97f4a7c15
		h ^= h >> 31
	}
	return shrink.Outcome{Fails: steps == size && h%1000 == 0, Steps: steps}
}

// Random restarts find a shorter failure where edits cannot.
func TestRestartEscapesLocalMinimum(t *testing.T) {
	var draws []choice.Draw
	seedtest.Find(t, 1_000_000, "fails in step 40", func(seed uint64) bool {
		var o shrink.Outcome
		draws, o = record(lottery, seed)
		return o.Fails && o.Steps == 40
	})
	got, err := shrinkToy(draws, lottery, shrink.Options{})
	require.NoError(t, err)
	require.Equal(t, int64(10), got.Steps)
	require.True(t, got.Minimal)
}

// faulty runs for up to 1,000 steps. It fails at its first forged reply, after a reset and a stall, or at its tenth
// reset.
func faulty(src choice.Source, stepsMax int64) (o shrink.Outcome) {
	resets := 0
	for !o.Fails && o.Steps < min(1000, stepsMax) {
		o.Steps++
		for _, f := range []fault.Fault{fault.Reset, fault.Stall, fault.ByzantineToken} {
			label := choice.Label{Stream: choice.Network, Name: f.String(), Probability: choice.ProbOne / 4}
			if src.Choose(label, 2) == 1 {
				o.Faults[f] = true
				if f == fault.Reset {
					resets++
				}
			}
		}
		o.Fails = o.Faults[fault.ByzantineToken] || resets > 0 && o.Faults[fault.Stall] || resets == 10
	}
	return o
}

// A forged reply would fail the run in its first step, but the original has none.
func TestServerGetsNoWorse(t *testing.T) {
	hit := func(f fault.Fault, value int) choice.Draw { return choice.Draw{Name: f.String(), N: 2, Value: value} }
	calm := []choice.Draw{hit(fault.Reset, 0), hit(fault.Stall, 0), hit(fault.ByzantineToken, 0)}
	draws := slices.Repeat(calm, 19) // so that the run has steps to trade for faults
	draws = append(draws, hit(fault.Reset, 1), hit(fault.Stall, 1), hit(fault.ByzantineToken, 0))
	best, err := shrinkToy(draws, faulty, shrink.Options{Scenarios: []string{""}})
	require.NoError(t, err)

	var r choice.Replay
	r.Reset(best.Draws)
	got := faulty(&r, 1000)
	require.True(t, got.Fails)
	require.False(t, got.Faults[fault.ByzantineToken])
}

// A run with an honest server is simpler than one with a forged reply, even if it has more kinds of fault.
func TestHonestServerIsPreferred(t *testing.T) {
	faults := map[string]fault.Set{
		"forged": {fault.ByzantineToken: true},
		"honest": {fault.Reset: true, fault.Stall: true},
	}
	run := func(scenario string, _ choice.Source, stepsMax int64) shrink.Outcome {
		return shrink.Outcome{Fails: stepsMax >= 100, Steps: min(stepsMax, 100), Faults: faults[scenario]}
	}
	best, err := shrink.Shrink(shrink.Recording{Scenario: "forged"}, run,
		shrink.Options{Steps: 100_000, Scenarios: []string{"honest"}})
	require.NoError(t, err)
	require.Equal(t, "honest", best.Scenario)
}

// The original scenario needs 500 steps and the given faults. Each other scenario fails in step 5, with the fault that
// it is named after.
func TestOtherScenarioRescuesLongRun(t *testing.T) {
	rescue := func(original fault.Set, other fault.Fault) shrink.Result {
		run := func(scenario string, _ choice.Source, stepsMax int64) (o shrink.Outcome) {
			if scenario == "slow" {
				return shrink.Outcome{Fails: stepsMax >= 500, Steps: min(stepsMax, 500), Faults: original}
			}
			o.Faults[fault.Named(scenario)] = true
			o.Fails, o.Steps = true, 5
			return o
		}
		o := shrink.Options{Steps: 100_000, Scenarios: []string{other.String()}}
		best, err := shrink.Shrink(shrink.Recording{Scenario: "slow"}, run, o)
		require.NoError(t, err)
		return best
	}

	best := rescue(fault.Set{}, fault.Reset)
	require.Equal(t, fault.Reset.String(), best.Scenario)
	require.EqualValues(t, 5, best.Steps)

	forged := fault.Set{fault.ByzantineToken: true}
	require.EqualValues(t, 5, rescue(forged, fault.ByzantineToken).Steps)
	for _, f := range []fault.Fault{fault.Unsolicited, fault.BadChallenge, fault.GrantsLost} {
		require.Equal(t, "slow", rescue(fault.Set{}, f).Scenario, f)
		require.Equal(t, "slow", rescue(forged, f).Scenario, f)
	}
}

// The original failure is a rare symptom of a bug that needs three settings. Restarts alone would not find it.
func TestCommonSymptomLeadsToRareOne(t *testing.T) {
	run := func(scenario string, src choice.Source, stepsMax int64) shrink.Outcome {
		if scenario == "slow" {
			return shrink.Outcome{Fails: stepsMax >= 500, Steps: min(stepsMax, 500)}
		}
		exposed := true
		for _, name := range []string{"scenario.a", "scenario.b", "scenario.c"} {
			exposed = src.Choose(choice.Label{Stream: choice.Scenario, Name: name}, 10) == 0 && exposed
		}
		rare := src.Choose(labelStep, 500) == 1
		return shrink.Outcome{Fails: exposed && rare, Violates: exposed, Steps: 5}
	}
	best, err := shrink.Shrink(shrink.Recording{Scenario: "slow"}, run,
		shrink.Options{Steps: 10_000_000, Scenarios: []string{"other"}})
	require.NoError(t, err)
	require.EqualValues(t, 5, best.Steps)

	var r choice.Replay
	r.Reset(best.Draws)
	require.True(t, run(best.Scenario, &r, 5).Fails, "the result must have the rare symptom")
}

// A late failure goes unnoticed until the run ends, which a random run does only at its step limit. The shrinker must
// judge such a run by its failing step.
func TestLateFailureLosesItsTail(t *testing.T) {
	labelGoOn := choice.Label{Stream: choice.Workload, Name: "toy.go-on"}
	run := func(scenario string, src choice.Source, stepsMax int64) shrink.Outcome {
		failsIn := map[string]int64{"slow": 100, "quick": 10}[scenario]
		o := shrink.Outcome{Step: failsIn, Late: true}
		for o.Steps < stepsMax && (o.Steps < failsIn || src.Choose(labelGoOn, 1<<20) != 0) {
			o.Steps++
		}
		o.Fails = o.Steps >= failsIn
		return o
	}
	best, err := shrink.Shrink(shrink.Recording{Scenario: "slow"}, run,
		shrink.Options{Steps: 100_000, Scenarios: []string{"quick"}})
	require.NoError(t, err)
	require.EqualValues(t, 10, best.Steps)
}

func TestSearchStopsWithoutProgress(t *testing.T) {
	for steps, minimal := range map[int64]bool{5: true, 500: false} {
		var used int64
		best, err := shrinkToy(nil, func(_ choice.Source, stepsMax int64) shrink.Outcome {
			used += min(stepsMax, steps)
			return shrink.Outcome{Fails: stepsMax >= steps, Steps: min(stepsMax, steps)}
		}, shrink.Options{Steps: 1_000_000})
		require.NoError(t, err)
		require.Less(t, used, int64(510_000))
		require.Equal(t, minimal, best.Minimal, "only a long result is worth a larger budget")
	}
}

// Ten resets would be one kind of fault instead of two, but they take ten steps.
func TestRunGetsNoLonger(t *testing.T) {
	hit := func(f fault.Fault) choice.Draw { return choice.Draw{Name: f.String(), N: 2, Value: 1} }
	best, err := shrinkToy([]choice.Draw{hit(fault.Reset), hit(fault.Stall)}, faulty, shrink.Options{})
	require.NoError(t, err)
	require.EqualValues(t, 1, best.Steps)
}

// A small budget suffices to find the two switches that matter, even if no span of draws can be changed as a whole.
func TestShrinkThinsSwitches(t *testing.T) {
	const steps = 256
	labelSwitch := choice.Label{Stream: choice.Schedule, Name: fault.Switch.String()}
	run := func(src choice.Source, _ int64) shrink.Outcome {
		fails := true
		for step := range steps {
			busy, switched := src.Choose(labelStep, 2) == 1, src.Choose(labelSwitch, 2) == 1
			fails = fails && busy && (switched || step != 10 && step != 200)
		}
		return shrink.Outcome{Fails: fails, Steps: steps}
	}

	switched := choice.Draw{Name: labelSwitch.Name, N: 2, Value: 1}
	draws := slices.Repeat([]choice.Draw{{Name: labelStep.Name, N: 2, Value: 1}, switched}, steps)
	got, err := shrinkToy(draws, run, shrink.Options{Steps: 400 * steps})
	require.NoError(t, err)
	require.Len(t, slices.DeleteFunc(got.Draws, func(d choice.Draw) bool { return d != switched }), 2)
}
