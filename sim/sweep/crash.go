package sweep

import (
	"fmt"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/choice"
)

// Crashed reports whether r is a crash or a hang. Repeating such a run can take seconds.
func Crashed(r *sim.Result) bool { return IsCrash(r.Property) }

// IsCrash reports whether a run that fails with this property is [Crashed].
func IsCrash(property string) bool {
	return slices.Contains([]string{sim.Crash, sim.Hang, SimulatorCrash, SimulatorHang}, property)
}

// A crash is the end of a worker process that its job has caused.
type crash struct {
	hang   bool   // the process exceeded a limit
	reason string // one line
	stack  stack  // empty after os.Exit
	ticks  int64  // how far a traced trial came
}

// fatalError matches the line in which the Go runtime says why it ends a process.
var fatalError = regexp.MustCompile(`(?m)^(?:fatal error: (?:runtime: )?(.{1,100})|(panic): )`)

func newCrash(status int, stderr string, ticks int64) *crash {
	c := &crash{stack: jobStack(stderr), ticks: ticks, reason: fmt.Sprint("exit status ", status)}
	if status == statusLimit && c.stack != "" {
		// Which limit an endless loop reaches first depends on the machine, so it must not affect the result.
		c.hang = true
		c.reason = "the step does not return within its limits of CPU time and memory"
	} else if m := fatalError.FindStringSubmatch(stderr); m != nil {
		c.reason = m[1] + m[2]
	}
	return c
}

// describe makes c the failure of res. The simulator never calls os.Exit, so without a stack it is the client's.
func (c *crash) describe(res *sim.Result) {
	verdict, crashed, hung := sim.Violation, sim.Crash, sim.Hang
	if c.stack != "" && !c.stack.inClient() {
		verdict, crashed, hung = sim.InternalError, SimulatorCrash, SimulatorHang
	}
	if c.hang {
		setFailure(res, verdict, hung, c.reason)
	} else {
		setFailure(res, verdict, crashed, "the step ends the process: "+c.reason)
		res.Symptom = c.reason
	}
	res.Evidence = append(res.Evidence, c.stack.top()...)
}

// A stack is the part of a Go stack dump that belongs to one goroutine.
type stack string

// framesMax is the number of frames in the evidence of a crash.
const framesMax = 4

var (
	stackFrame   = regexp.MustCompile(`(?m)^(\S+)\(.*\)\n\t.*:(\d+)`) // captures the function and the line
	blockedState = regexp.MustCompile(`^goroutine .*\[(chan |select|sleep|sync\.|IO wait)`)
)

// jobStack returns the stack of the goroutine that runs a job, or "" if dump has none.
func jobStack(dump string) stack {
	for s := range strings.SplitSeq(dump, "\n\n") {
		if strings.Contains(s, jobFunction) {
			return stack(s)
		}
	}
	return ""
}

func (s stack) blocked() bool { return blockedState.MatchString(string(s)) }

// inClient reports whether the cluster is waiting for a call of a client.
func (s stack) inClient() bool {
	inner, _, inCluster := strings.Cut(string(s), "\nticketing/sim/internal/cluster.")
	frames := stackFrame.FindAllStringSubmatch(inner, -1)
	if !inCluster || len(frames) == 0 {
		return false
	}
	callee := frames[len(frames)-1][1]
	if strings.HasPrefix(callee, "ticketing/sim/adapter/") {
		return true
	}
	return clientMethod.MatchString(callee) && !strings.HasPrefix(callee, "ticketing/sim/")
}

// clientMethod matches the methods through which the cluster enters a client.
var clientMethod = regexp.MustCompile(`\.(Start|Step|Deadline|AcquireOf|Finding|Orphans)$`)

// top returns the innermost distinct frames outside the Go runtime.
func (s stack) top() (lines []string) {
	for _, frame := range stackFrame.FindAllStringSubmatch(string(s), -1) {
		line := fmt.Sprintf("at %s line %s", frame[1], frame[2])
		inRuntime := strings.HasPrefix(frame[1], "runtime.") || strings.HasPrefix(frame[1], "internal/")
		if !inRuntime && len(lines) < framesMax && !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	return lines
}

// runIsolated tries a run in the worker process, and then runs as much of it in this process as is safe.
func (s *Session) runIsolated(seed uint64, c sim.Config) (sim.Result, error) {
	t := trial{Seed: seed, FailFast: c.FailFast, StepsMax: c.StepsMax, CloneEvery: c.CloneEvery, Repeat: c.Repeat}
	if t.Source = choice.TakeSnapshot(c.Source); t.Source == nil && c.Source != nil {
		return s.run(seed, c)
	}
	j := job{Spec: s.runner.Spec(c).Settings(), Trial: &t}
	_, crash, err := s.process.do(j)
	if crash != nil && c.Repeat {
		return s.runOnce(seed, c, crash)
	}
	if crash != nil {
		// Find out where. If a check fails before the crash, the run ends there instead.
		t.Traced, t.FailFast, c.FailFast = true, true, true
		_, crash, err = s.process.do(j)
	}

	res := sim.Result{Seed: seed, Spec: s.runner.Spec(c).ForSeed(seed)}
	switch {
	case err != nil:
		setFailure(&res, sim.InternalError, AdapterError, err.Error())
	case crash != nil:
		s.runUntil(crash.ticks, c, &res)
		crash.describe(&res)
	default:
		return s.run(seed, c)
	}
	return res, nil
}

// runOnce runs a seed without its repetitions, after they have crashed. If the run itself passes, the client is not
// deterministic.
func (s *Session) runOnce(seed uint64, c sim.Config, repeated *crash) (sim.Result, error) {
	c.Repeat = false
	c.FailFast = true
	res, err := s.runIsolated(seed, c)
	if err != nil || Fails(&res) {
		return res, err
	}

	repeated.describe(&res)
	if res.Verdict == sim.Violation {
		const note = "the run passes, but not its repetitions, which follow other seeds or continue on copies"
		setFailure(&res, sim.Violation, sim.ClientDeterminism, append([]string{note}, res.Evidence...)...)
	}
	return res, nil
}

// runUntil runs the seed of res for a number of ticks, so that the source and the callbacks of c see all that leads up
// to a crash. It sets the step and the time of res.
func (s *Session) runUntil(ticks int64, c sim.Config, res *sim.Result) {
	if ticks == 0 {
		return
	}
	c.Event = chain(c.Event, func(e *trace.Event) { res.At = e.At })
	c.Step = chain(c.Step, func(cluster *sim.Cluster) { res.Step = cluster.Steps() })
	c = onTick(c, func() {
		if ticks--; ticks == 0 {
			runtime.Goexit() // Unlike a panic, nothing can mistake it for a failure.
		}
	})

	done := make(chan struct{})
	go func() {
		defer close(done)
		session := NewSession(s.adapter) // It is left in the middle of a step.
		defer session.Close()
		_, _ = session.run(res.Seed, c)
	}()
	<-done
	res.Step++
	res.Steps = res.Step
}

// onTick returns c changed to call tick after each step, each event and each draw from c.Source. The number of ticks
// names the same point of a run in every process.
func onTick(c sim.Config, tick func()) sim.Config {
	if c.Source != nil {
		c.Source = tickingSource{Source: c.Source, tick: tick}
	}
	c.Event = chain(c.Event, func(*trace.Event) { tick() })
	c.Step = chain(c.Step, func(*sim.Cluster) { tick() })
	return c
}

// chain returns a function that calls first, unless that is nil, and then second.
func chain[T any](first, second func(T)) func(T) {
	if first == nil {
		return second
	}
	return func(v T) {
		first(v)
		second(v)
	}
}

type tickingSource struct {
	choice.Source
	tick func()
}

// Choose implements [choice.Source].
func (s tickingSource) Choose(label choice.Label, n int) int {
	value := s.Source.Choose(label, n)
	s.tick()
	return value
}
