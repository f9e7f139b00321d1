package sim

import (
	"bytes"
	"cmp"
	"fmt"
	"runtime"
	"strings"

	"ticketing/checker"
	"ticketing/checker/invariant"
	"ticketing/client/demux"
	"ticketing/model"
	"ticketing/model/probe"
	"ticketing/model/trace"
	"ticketing/sim/choice"
	"ticketing/sim/clock"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/coverage"
	"ticketing/sim/internal/reference"
	"ticketing/sim/internal/scenario"
)

// slotsEvery is after how many steps the tables of the clients are checked, which takes as long as a few steps.
const slotsEvery = 32

// originalSteps is how long the original of a clone goes on.
const originalSteps = 256

// Runner runs one world after another and keeps its memory between them. Only one goroutine may use it at a time.
type Runner struct {
	newWorld func() *cluster.Cluster
	world    *cluster.Cluster
	clone    *cluster.Cluster // the next one; nil until a clone is asked for
	state    [2][]byte        // of the world and its clone
	record   cluster.Recorder
	judge    *checker.Checker
	seeded   choice.Seeded
	other    choice.Seeded // for the originals of clones
	probes   probe.Counts
}

// NewRunner makes a Runner for the client that ships.
func NewRunner() *Runner {
	return NewRunnerOf(func(o demux.Options) (demux.Core, error) { return demux.New(o) })
}

// NewRunnerOf makes a Runner for another client.
func NewRunnerOf(newCore cluster.NewCore) *Runner {
	return newRunner(func() *cluster.Cluster { return NewCluster(newCore) })
}

// NewRunnerAlone makes a Runner for another client that is not compared with the specification.
func NewRunnerAlone(newCore cluster.NewCore) *Runner {
	return newRunner(func() *cluster.Cluster { return cluster.New(newCore, invariant.All()...) })
}

func newRunner(newWorld func() *cluster.Cluster) *Runner {
	r := &Runner{newWorld: newWorld, world: newWorld(), judge: checker.New()}
	r.world.Listen(&r.record)
	coverage.Attach(r.world, &r.probes)
	return r
}

// Run runs a world and judges it. It returns an error if the scenario does not exist.
func (r *Runner) Run(seed uint64, c Config) (Result, error) {
	name := cmp.Or(c.Scenario, Mix)
	if name == Mix {
		name = Mixed(seed)
	}
	s, ok := scenario.Find(name)
	if !ok {
		return Result{}, fmt.Errorf("there is no scenario %q", c.Scenario)
	}
	if c.Source == nil {
		r.seeded.Reset(seed)
		c.Source = &r.seeded
	}
	p := s.Draw(c.Source)
	if c.StepsMax > 0 {
		p.StepsMax = min(p.StepsMax, c.StepsMax)
	}
	if c.Event != nil {
		r.world.SetTrace(c.Event)
		defer func() { r.world.SetTrace(nil) }()
	}
	failure, ended := r.steps(seed, &p, &c)
	w := r.world
	h := r.record.History()
	res := Result{Seed: seed, Scenario: s.Name, At: w.Now(), Step: w.Steps(), Hash: Hash(w.Hash()), Steps: w.Steps(),
		Ops: int64(len(h.Ops))}
	switch {
	case failure != nil:
		res.fail(failure)
	case !ended && w.Steps() >= p.StepsMax:
		res.Verdict, res.Property = Unknown, "steps"
		res.Evidence = []string{"the world goes on after the greatest number of steps"}
	case !ended:
		res.Verdict, res.Property, res.Evidence = Violation, Quiescence, w.PendingWork()
	case c.FastHistory:
		res.judged(h, r.judge.CheckFast(h))
	default:
		res.judged(h, r.judge.Check(h))
	}
	return res, nil
}

// steps runs a new world until it ends, fails, or reaches a bound. A panic of the client is a failure; other panics go
// on.
func (r *Runner) steps(seed uint64, p *cluster.Params, c *Config) (failure *trace.Failure, ended bool) {
	defer func() {
		if what := recover(); what != nil {
			if failure = PanicOf(what); failure == nil {
				panic(what)
			}
		}
	}()
	r.world.Reset(p, c.Source)
	for w := r.world; !ended && failure == nil && w.Steps() < p.StepsMax && w.Now() < p.QuiescentBy; {
		ended = !w.Step()
		if c.Step != nil {
			c.Step(w)
		}
		failure = w.Failure()
		if failure == nil && (ended || w.Steps()%slotsEvery == 0) {
			failure = lostSlot(w)
		}
		if failure == nil && c.CloneEvery > 0 && w.Steps()%c.CloneEvery == 0 {
			failure = r.replace()
			w = r.world
		}
	}
	return failure, ended
}

func (res *Result) fail(f *trace.Failure) {
	res.Verdict, res.Property, res.Evidence = Violation, f.Property, f.Evidence
	if f.Step != 0 {
		res.At, res.Step = f.At, f.Step
	}
	switch {
	case strings.HasPrefix(f.Property, invariant.AssumptionPrefix):
		res.Verdict = Assumption
	case f.Property == Clone:
		res.Verdict = InternalError
	}
}

// judged takes the verdict on the history.
func (res *Result) judged(history *model.History, h checker.Result) {
	for i, op := range h.Witness {
		h.Evidence[i] = operationText(&history.Ops[op])
	}
	switch h.Verdict {
	case checker.Pass:
		res.Verdict = Pass
		return
	case checker.Violation:
		res.Verdict, res.Property = Violation, h.Property
	case checker.Unknown:
		res.Verdict, res.Property = Unknown, "history-steps"
	default:
		res.Verdict, res.Property = InternalError, h.Verdict.String()
	}
	res.At, res.Evidence = clock.Time(h.At), h.Evidence
}

// operationText says what a caller or its client did, in the words of events.
func operationText(op *model.Op) string {
	what := fmt.Sprintf("client %d calls %v of lock %s", op.Client, op.Kind, trace.KeyText(int16(op.Key)))
	if op.Token != 0 {
		what += ", token " + trace.NumberText(op.Token)
	}
	return fmt.Sprintf("%s, at %s s; at %s s it ends: %v", what, trace.Seconds(clock.Time(op.Call.At)),
		trace.Seconds(clock.Time(op.Return.At)), op.Outcome)
}

// lostSlot finds slots of a client's tables that are neither used nor free. Nothing else shows them until memory runs
// out.
func lostSlot(w *cluster.Cluster) *trace.Failure {
	for i := range w.Params().Clients {
		if core, ok := reference.ClientOf(w.Core(i)).(interface{ Leaks() int }); ok && core.Leaks() != 0 {
			fact := fmt.Sprintf("client %d has lost %d slots of its tables", i, core.Leaks())
			return &trace.Failure{Property: SlotLeak, Evidence: []string{fact}}
		}
	}
	return nil
}

// replace puts a clone in the place of the world. Both must be encoded alike.
func (r *Runner) replace() *trace.Failure {
	if r.clone == nil {
		r.clone = r.newWorld()
	}
	r.clone.CopyFrom(r.world)
	r.state[0], r.state[1] = r.world.AppendState(r.state[0][:0]), r.clone.AppendState(r.state[1][:0])
	r.clone.TakeLog(r.world)
	r.world, r.clone = r.clone, r.world
	r.world.SetProbes(&r.probes)
	r.clone.SetProbes(nil)
	if !bytes.Equal(r.state[0], r.state[1]) {
		return &trace.Failure{Property: Clone, Evidence: []string{"the encodings differ"}}
	}
	// The original becomes another world. If the clone shares memory with it, the clone changes, and the run ends in
	// another way than the first one.
	r.other.Reset(uint64(r.world.Steps()))
	for r.clone.Reset(r.clone.Params(), &r.other); r.clone.Steps() < originalSteps && r.clone.Step(); {
	}
	return nil
}

// PanicOf returns the violation that a panic in a step of a world shows, or nil if the client did not cause it. Call it
// while the panic is being recovered.
func PanicOf(what any) *trace.Failure {
	if m, ok := what.(cluster.ContractViolation); ok {
		return &trace.Failure{Property: ContractViolation, Evidence: []string{string(m)}}
	}
	callers := make([]uintptr, 64)
	frames := runtime.CallersFrames(callers[:runtime.Callers(1, callers)])
	for panicking, more := false, true; more; {
		var f runtime.Frame
		f, more = frames.Next()
		panicking = panicking || f.Function == "runtime.gopanic"
		if panicking && strings.HasPrefix(f.Function, "ticketing/") {
			if !strings.HasPrefix(f.Function, "ticketing/client/") {
				return nil
			}
			place := fmt.Sprintf("at %s line %d", f.Function, f.Line)
			return &trace.Failure{Property: Panic, Evidence: []string{fmt.Sprint(what), place}}
		}
	}
	return nil
}
