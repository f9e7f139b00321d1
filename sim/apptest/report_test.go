package apptest

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/sim/tool/gotest"
)

const childEnv = "APPTEST_CHILD"

// inChild runs body as this test in another process, with extra flags. It returns the output, and whether it passed.
func inChild(t *testing.T, body func(), flags ...string) (output string, passed bool) {
	if os.Getenv(childEnv) != "" {
		sampleInterval = 20 * ms
		body()
		t.SkipNow()
	}
	child := exec.Command(os.Args[0], append([]string{"-test.run", gotest.Pattern(t.Name())}, flags...)...)
	child.Env = append(os.Environ(), childEnv+"=1")
	printed, err := child.CombinedOutput()
	return string(printed), err == nil
}

// lastCommand matches the command at the end of a report, and its -run flag.
var lastCommand = regexp.MustCompile(`\n +go test \S+ (?:-race )?-run '(.*/(seed=\d+))'(.*)\nFAIL\n`)

func TestFailureExplainsItself(t *testing.T) {
	body := func() {
		Run(t, Options{Seeds: 1}, app(payment).with(false)) // takes the name of the next call's first subtest
		Run(t, Options{}, app(ledger{rounds: 8, lease: 2 * sec, hasNoise: true}.run).with(true))
	}
	output, passed := inChild(t, body)
	require.False(t, passed)
	require.Regexp(t, `(?s)report_test.go:\d+: lost update\n +shrunk from \d+ faults? to \d; the seed failed again in `+
		`10 of 10 runs\n.* is granted "ledger".*\n +> .* fault: .* calls "put balance"`, output)
	require.Less(t, strings.Count(output, "\n"), 40, output)

	command := lastCommand.FindStringSubmatch(output)
	require.NotNil(t, command, output)
	again, _ := inChild(t, body, "-test.run", command[1])
	require.Contains(t, again, "lost update")
	require.Contains(t, again, command[0])

	all, _ := inChild(t, body, "-test.run", command[1], "-test.v")
	require.Equal(t, 2, strings.Count(all, "=== RUN   "+t.Name()+"/"), "only the selected seed runs")
	require.Regexp(t, `(?s)calls "charge .*lost update.*"ledger", token 1\n`, all, "every event, even of a pass")
	require.NotContains(t, all, "add -v")
}

func TestPassSaysWhatWasInjected(t *testing.T) {
	o := Options{NoPauses: true, Seeds: 60}
	output, passed := inChild(t, func() { Run(t, o, app(migration).with(false)) }, "-test.v")
	require.True(t, passed, output)
	require.Regexp(t, `60 seeds: \d+ grants, [1-9]\d* expired leases, 0 overtaken holders, \d+ store calls\n +`+
		`faults: 0 pauses, [1-9]\d* crashes,`, output)
}

func TestSelectedSeedNeedNotBeInTheRange(t *testing.T) {
	output, passed := inChild(t, func() { Run(t, Options{}, app(migration).with(false)) },
		"-test.v", "-test.run", t.Name()+"/seed=7000")
	require.True(t, passed, output)
	require.Contains(t, output, "--- PASS: "+t.Name()+"/seed=7000")
}

func TestNoLockIsNoPass(t *testing.T) {
	for name, program := range map[string]func(*World) error{
		"no lock":    func(w *World) error { return w.NewProcess("p", defaults).Call("put", noEffect) },
		"calm first": func(w *World) error { w.Calm(); return migration(w, false) },
	} {
		t.Run(name, func(t *testing.T) {
			output, passed := inChild(t, func() { Run(t, Options{Seeds: 5}, program) })
			require.False(t, passed)
			require.Contains(t, output, "no process got a lock")
		})
	}
}

func TestSharedStateIsNoticed(t *testing.T) {
	runs := 0
	output, passed := inChild(t, func() {
		Run(t, Options{}, func(w *World) error {
			runs++
			require.Less(w, runs, 3)
			return nil
		})
	})
	require.False(t, passed)
	require.Contains(t, output, "seed 1 passed, but fails now too")
}

func TestAdviceNamesNoSeedThatDidNotRun(t *testing.T) {
	output, passed := inChild(t, func() {
		Run(t, Options{}, func(w *World) error { require.Zero(w, w.seed); return nil })
	}, "-test.skip", t.Name()+"/seed=1$")
	require.False(t, passed)
	require.Contains(t, output, "seed=2")
	require.NotContains(t, output, "fails now too")
}

func TestSkip(t *testing.T) {
	skip := func(w *World) error { w.Skip(); return nil }
	output, passed := inChild(t, func() { Run(t, Options{Seeds: 1}, skip) }, "-test.v")
	require.True(t, passed, output)
	require.Contains(t, output, "--- SKIP: TestSkip/seed=0")
}

// contend has two goroutines hold mu across a call.
func contend(p *Process, mu sync.Locker) {
	var both sync.WaitGroup
	for range 2 {
		both.Go(func() {
			mu.Lock()
			defer mu.Unlock()
			p.Call("load", noEffect)
		})
	}
	both.Wait()
}

// A channelMutex is the mutex that the watchdog recommends.
type channelMutex chan struct{}

func (m channelMutex) Lock()   { m <- struct{}{} }
func (m channelMutex) Unlock() { <-m }

func TestAccidentsNameTheirSeed(t *testing.T) {
	const here = `report_test\.go:\d+`
	outside, runs := make(chan int), 0
	for name, accident := range map[string]struct {
		cause func(*testing.T, *Process)
		want  string
	}{
		"panic":              {func(*testing.T, *Process) { panic("boom") }, `p: panic: boom\s+at ` + here},
		"panic in goroutine": {func(*testing.T, *Process) { go panic("boom") }, `(?s)panic: boom.*seed: 77\}`},
		"panic in timer": {
			func(*testing.T, *Process) { time.AfterFunc(ms, func() { panic("boom") }) },
			`(?s)panic: boom.*seed: 77\}`,
		},
		"deadlock": {
			func(*testing.T, *Process) { <-make(chan int) },
			`(?s)still running after .* 1 goroutine at ` + here + `.*\(chan receive\).*Options.Limit`,
		},
		"mutex": {
			func(_ *testing.T, p *Process) { contend(p, new(sync.Mutex)) },
			`(?s)channel of capacity 1.*waiting:\s+1 goroutine at ` + here + ` \(sync.Mutex.Lock\).*may hold.*` + here,
		},
		"outside channel":   {func(*testing.T, *Process) { <-outside }, `(?s)something outside the run.*` + here},
		"enclosing context": {func(t *testing.T, _ *Process) { <-t.Context().Done() }, `something outside the run`},
		"enclosing t": {
			func(t *testing.T, _ *Process) { require.Equal(t, 1, 2) },
			`report to the World, not to t`,
		},
		"flaky": {
			func(_ *testing.T, p *Process) {
				if runs++; runs%2 == 1 {
					p.world.Error("sometimes")
				}
			},
			`(?s)sometimes.*failed again in 5 of 10 runs.*-count=100`,
		},
		"control characters": {func(_ *testing.T, p *Process) { p.world.Error("\x1b[2J") }, `: \\u001b\[2J`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			output, passed := inChild(t, func() { runAccident(t, func(p *Process) { accident.cause(t, p) }) })
			require.False(t, passed)
			require.Regexp(t, accident.want, output)
			if !strings.HasPrefix(name, "panic in") { // Those end the test binary.
				require.Regexp(t, `go test .*/seed=77'.*\n`, output)
			}
		})
	}
}

// runAccident runs one seed, in which a process takes a lock, and another calls cause after the faults.
func runAccident(t *testing.T, cause func(*Process)) {
	Run(t, Options{First: 77, Seeds: 1}, func(w *World) error {
		w.NewProcess("first", defaults).Do(w.Context(), "key", brief, nothing)
		w.Calm()
		w.Go("p", defaults, func(_ context.Context, p *Process) error { cause(p); return nil })
		w.Wait()
		time.Sleep(sec)
		return nil
	})
}

func TestRecommendedMutexWorks(t *testing.T) {
	runAccident(t, func(p *Process) { contend(p, make(channelMutex, 1)) })
}

// A slow effect is no stopped clock, even while another goroutine waits for its mutex.
func TestWatchdogWaitsForRunningGoroutines(t *testing.T) {
	var isDone sync.Mutex
	isDone.Lock()
	output, passed := inChild(t, func() {
		go func() {
			for began := time.Now(); time.Since(began) < 10*samplesForMutex*sampleInterval; {
			}
			isDone.Unlock()
		}()
		runAccident(t, func(*Process) { isDone.Lock(); isDone.Unlock() }) //lint:ignore SA2001 it only waits
	})
	require.True(t, passed, output)
}

func TestRaceNamesItsSeed(t *testing.T) {
	if !strings.Contains(gotest.Command(), " -race") {
		t.Skip("needs -race; .ci/run race runs it")
	}
	output, passed := inChild(t, func() {
		runAccident(t, func(*Process) {
			var shared error
			go func() { shared = errors.New("one") }()
			shared = errors.New("other")
			_ = shared
		})
	})
	require.False(t, passed)
	require.Regexp(t, `(?s)DATA RACE.*--- FAIL: \S+/seed=77 .*go test \S+ -race -run \S+/seed=77'`, output)
}
