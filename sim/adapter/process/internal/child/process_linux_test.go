package child

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
	"ticketing/sim/simtest/seedtest"
)

// program is where testdata/program.c is compiled to.
var program string

var compileProgram = sync.OnceValues(func() ([]byte, error) {
	return CC("-pthread", "-o", program, "testdata/program.c").CombinedOutput()
})

func TestMain(m *testing.M) {
	if script := os.Getenv("TEST_LAUNCH"); script != "" {
		launchAndWait(script)
		return
	}
	dir, err := os.MkdirTemp("", "child")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	program = filepath.Join(dir, "program")
	m.Run()
}

// configFor returns the configuration that runs a shell script, in which $0 is the test program.
func configFor(t *testing.T, script string) Config {
	NeedDrivers(t)
	library, err := Library(t.Context())
	require.NoError(t, err, "%#v", err)
	output, err := compileProgram()
	require.NoError(t, err, "%s", output)
	return Config{Library: library, Argv: []string{"sh", "-c", script, program}}
}

func start(t *testing.T, config Config) (*Process, Output) {
	p, out, err := Start(config)
	require.NoError(t, err, "%#v", err)
	t.Cleanup(func() { p.Close() })
	return p, out
}

// describe lists the effects, in capitals, and then the lines.
func describe(out Output) string {
	names := map[adapter.EffectKind]string{
		adapter.Dial: "DIAL", adapter.Write: "WRITE", adapter.Close: "CLOSE", adapter.Read: "READ",
		adapter.Block: "BLOCK",
	}
	var parts []string
	for _, e := range out.Effects {
		parts = append(parts, fmt.Sprintf("%s(%s%s)", names[e.Kind], e.Addr, e.Data))
	}
	return strings.Join(append(parts, out.Lines...), "; ")
}

// expect delivers an input for the first connection, or a Tick at the deadline.
func expect(t *testing.T, p *Process, in adapter.Input, want string) (stderr string) {
	t.Helper()
	var now trace.Time
	if in.Kind == adapter.Tick {
		now = p.Deadline()
	}
	in.Conn = 1
	out, err := p.Step(now, &in)
	require.NoError(t, err)
	require.Equal(t, want, describe(out))
	return out.Stderr
}

var (
	tick   = adapter.Input{Kind: adapter.Tick}
	opened = adapter.Input{Kind: adapter.Opened}
	wrote  = adapter.Input{Kind: adapter.Wrote}
	ended  = adapter.Input{Kind: adapter.Ended}
)

const (
	again    = ": Resource temporarily unavailable"
	timedOut = ": Connection timed out"
)

// accepting returns a Config.Reserve that gives these answers.
func accepting(counts ...int) func(trace.ConnID, int) (int, trace.Time) {
	return func(trace.ConnID, int) (n int, pause trace.Time) {
		n, counts = counts[0], counts[1:]
		return n, 0
	}
}

func TestWaitsEndInVirtualTime(t *testing.T) {
	p, _ := start(t, configFor(t, "$0 waits"))
	for i, want := range []string{
		"sleep 0", "poll 0", "select 0", "epoll 0",
		"futex" + timedOut, "sem" + timedOut, "cond" + timedOut + "; seconds 7",
	} {
		require.Equal(t, trace.Time(i+1)*time.Second, p.Deadline())
		early, err := p.Step(p.Deadline()-1, &tick)
		require.NoError(t, err)
		require.Empty(t, early.Lines)
		expect(t, p, tick, want)
	}
	require.Equal(t, trace.Never, p.Deadline())
}

func TestTimeBases(t *testing.T) {
	_, out := start(t, configFor(t, "$0 time-bases"))
	require.Equal(t, "0; 1; 1; 1; 1; 0", describe(out))
}

func TestSeedDeterminesRandomness(t *testing.T) {
	config := configFor(t, "$0 randomness")
	_, first := start(t, config)
	_, second := start(t, config)
	require.Equal(t, first, second)

	config.Seed++
	_, other := start(t, config)
	require.Len(t, first.Lines, 12)
	for i := range first.Lines {
		require.NotEqual(t, first.Lines[i], other.Lines[i])
	}
}

func TestMachineIsTheSameEverywhere(t *testing.T) {
	_, out := start(t, configFor(t, "$0 machine"))
	require.Contains(t, describe(out), "affinity 1; sysconf 1; nprocs 1; online 0; kill 0; stat 0; ")

	// The last line is an address on the stack. Some containers do not let us fix addresses at all.
	if _, again := start(t, configFor(t, "$0 machine")); describe(again) == describe(out) {
		_, longer := start(t, configFor(t, "$0 machine "+strings.Repeat("x", 1000)))
		require.Equal(t, out, longer)
	}
}

func TestUserRuntimeSettingsAreKept(t *testing.T) {
	t.Setenv("JAVA_TOOL_OPTIONS", "-XX:+UseG1GC")
	t.Setenv("DOTNET_TieredCompilation", "1")
	_, out := start(t, configFor(t,
		`exec sh -c 'echo $DOTNET_EnableDiagnostics $DOTNET_TieredCompilation $JAVA_TOOL_OPTIONS; read line'`))
	require.Regexp(t, `^0 1 -Xint( -XX:\S+)* -XX:\+UseG1GC$`, describe(out))
}

// runBusy sends a line and lets time pass until the program has answered or failed.
func runBusy(p *Process, now trace.Time, line string) (trace.Time, error) {
	out, err := p.Send(now, line)
	for err == nil && len(out.Lines) == 0 {
		now = p.Deadline()
		out, err = p.Step(now, &tick)
	}
	return now, err
}

func TestBusyLoopsEnd(t *testing.T) {
	for _, how := range []string{"bare", "yield", "sleep", "poll"} {
		p, _ := start(t, configFor(t, "$0 echo"))
		var now trace.Time
		for _, length := range []time.Duration{2 * time.Millisecond, 50 * time.Millisecond, time.Second} {
			end, err := runBusy(p, now, fmt.Sprint("busy ", how, " ", length.Microseconds()))
			require.NoError(t, err, how)
			require.GreaterOrEqual(t, end-now, length, how)
			require.Less(t, end-now, length+max(time.Millisecond, length/64), how)
			now = end
		}
	}
}

func TestEndlessBusyLoopSpins(t *testing.T) {
	t.Parallel()
	p, _ := start(t, configFor(t, "$0 echo"))
	p.config.cpuMax = 10 * clockTick
	_, err := runBusy(p, 0, fmt.Sprint("busy yield ", time.Hour.Microseconds()))
	require.ErrorIs(t, err, ErrSpin)
}

func TestSignalsInterruptWaits(t *testing.T) {
	const interrupted = ": Interrupted system call"
	p, _ := start(t, configFor(t, "$0 signals"))
	for _, want := range []string{
		"poll" + interrupted, "select" + interrupted, "epoll" + interrupted, "sleep 4", "read" + interrupted,
	} {
		expect(t, p, tick, "handler; "+want)
	}
	expect(t, p, tick, "handler") // with SA_RESTART
}

func TestAlarm(t *testing.T) {
	p, _ := start(t, configFor(t, "$0 alarm"))
	require.Equal(t, 3*time.Second, p.Deadline())
	expect(t, p, tick, "handler; sleep 2")
}

func TestOtherWaysToClose(t *testing.T) {
	_, out := start(t, configFor(t, "$0 closes"))
	require.Contains(t, describe(out), strings.Repeat("DIAL(127.0.0.1:7000); CLOSE(); ", 3))
}

func TestSourceDeterminesSchedule(t *testing.T) {
	config := configFor(t, "$0 threads")
	run := func(seed uint64) string {
		var source choice.Seeded
		source.Reset(seed)
		config.Source = &source
		p, out := start(t, config)
		p.Close()
		return describe(out)
	}

	orders := map[string]bool{}
	seedtest.Find(t, 300, "completes the six orders of three threads", func(seed uint64) bool {
		order := run(seed)
		require.Regexp(t, "^(aa|bb|cc){3}$", order)
		require.Equal(t, order, run(seed))
		orders[order] = true
		return len(orders) == 6
	})
}

func TestServiceThreadLeavesScheduleAlone(t *testing.T) {
	run := func(mode string, seed uint64) string {
		var source choice.Seeded
		source.Reset(seed)
		config := configFor(t, "$0 "+mode)
		config.Source = &source
		p, _ := start(t, config)
		out, err := p.Step(p.Deadline(), &tick)
		require.NoError(t, err)
		return describe(out)
	}
	for seed := range uint64(5) {
		order := run("service", seed)
		require.Len(t, order, 6)
		require.Equal(t, order, run("service collect", seed))
	}
}

func TestBlockingSocket(t *testing.T) {
	config := configFor(t, "$0 blocking")
	config.Reserve = accepting(2, 0, 3)
	p, out := start(t, config)
	require.Equal(t, "DIAL(127.0.0.1:7000)", describe(out))
	expect(t, p, opened, "WRITE(he); connect 0")
	expect(t, p, wrote, "WRITE()")
	expect(t, p, wrote, "WRITE(llo); write 5")
	expect(t, p, tick, "read"+again)
	expect(t, p, adapter.Input{Kind: adapter.Received, Data: make([]byte, 1<<20)}, "") // more than the kernel buffers
	expect(t, p, tick, "CLOSE(); recv 1048576")
	expect(t, p, ended, "")
}

func TestNonblockingSocket(t *testing.T) {
	config := configFor(t, "$0 nonblocking")
	config.Reserve = accepting(5, 2, 0)
	p, out := start(t, config)
	require.Equal(t, "DIAL(127.0.0.1:7000); connect: Operation now in progress", describe(out))
	expect(t, p, opened, "WRITE(hellohe); send 5; send 2; send"+again)
	expect(t, p, wrote, "WRITE(); send"+again)
	expect(t, p, adapter.Input{Kind: adapter.Wrote, Failed: true}, "send: Broken pipe")
}

func TestRefusedDial(t *testing.T) {
	p, _ := start(t, configFor(t, "$0 blocking"))
	expect(t, p, ended, "connect: Connection refused; write: Broken pipe; read 0")
	p, _ = start(t, configFor(t, "$0 nonblocking"))
	expect(t, p, ended, "error: Connection refused; send: Broken pipe")
}

// As in Linux, the bytes come first, and the error only once.
func TestReset(t *testing.T) {
	const broken = "; send: Broken pipe"
	for _, call := range []string{"read", "readv", "recv", "recvmsg"} {
		for failed, want := range map[bool]string{false: "end 0", true: "end: Connection reset by peer"} {
			p, _ := start(t, configFor(t, "$0 ending "+call))
			expect(t, p, opened, "connect 0")
			expect(t, p, adapter.Input{Kind: adapter.Received, Data: []byte("abc")}, "")
			expect(t, p, adapter.Input{Kind: adapter.Ended, Failed: failed}, "")
			expect(t, p, tick, "bytes 3; "+want+"; again 0"+broken)
		}
	}
}

func TestHalfCloseCountsAsClose(t *testing.T) {
	for script, half := range map[string]bool{"$0 half-close": true, "$0 half-close and-close": false} {
		p, _ := start(t, configFor(t, script))
		out, err := p.Step(0, &adapter.Input{Kind: adapter.Opened, Conn: 1})
		require.NoError(t, err)
		require.Equal(t, []adapter.Effect{{Kind: adapter.Close, Conn: 1, HalfClose: half}}, out.Effects, script)
	}
}

func TestPreemptedSend(t *testing.T) {
	config := configFor(t, "$0 blocking")
	config.Reserve = func(_ trace.ConnID, size int) (int, trace.Time) { return size, time.Millisecond }
	p, _ := start(t, config)
	expect(t, p, opened, "WRITE(hello); connect 0")
	require.Equal(t, time.Millisecond, p.Deadline())
	expect(t, p, adapter.Input{Kind: adapter.Received, Data: []byte("abc")}, "") // no other thread reads it
	expect(t, p, tick, "write 5; read 1")
}

// Only a wait for a reading of the wall clock follows its jumps.
func TestWallClockJumps(t *testing.T) {
	p, _ := start(t, configFor(t, "$0 waits"))
	for _, follows := range []bool{false, false, false, false, false, true, true} {
		want := p.Deadline()
		if follows {
			want += time.Minute
		}
		_, err := p.Step(p.Deadline()-time.Second, &adapter.Input{Kind: adapter.Tick, Jump: -time.Minute})
		require.NoError(t, err)
		require.Equal(t, want, p.Deadline())
		out, err := p.Step(want, &tick)
		require.NoError(t, err)
		require.NotEmpty(t, out.Lines)
	}
}

func TestScripts(t *testing.T) {
	for _, script := range []string{
		"exec $0 echo",
		"$0 echo; true",
		"exec $0 $(sleep 0.01; echo echo | cat)",
		"sleep 1000 & exec $0 echo",
	} {
		p, _ := start(t, configFor(t, script))
		out, err := p.Send(0, "hello")
		require.NoError(t, err, script)
		require.Equal(t, "hello", describe(out), script)
		exe, err := os.Readlink(fmt.Sprintf("/proc/%d/exe", p.Pid()))
		require.NoError(t, err)
		require.Equal(t, "program", filepath.Base(exe))

		p.Close()
		require.NoDirExists(t, fmt.Sprintf("/proc/%d", p.Pid()), script)
	}
}

func TestMisbehavior(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]error{
		"spin": ErrSpin, "pause": ErrBlocked, "stdout": ErrFlood, "stderr": ErrFlood, "dial": ErrFlood,
	} {
		t.Run(line, func(t *testing.T) {
			p, _ := start(t, configFor(t, "$0 echo"))
			if want == ErrSpin {
				p.config.cpuMax = clockTick
			}
			_, err := p.Send(0, line)
			require.ErrorIs(t, err, want)
			_, err = p.Step(0, &tick)
			require.ErrorIs(t, err, want)
		})
	}
}

func TestExit(t *testing.T) {
	for _, script := range []string{"exec $0 echo", "sleep 1000 & $0 echo"} {
		p, _ := start(t, configFor(t, script))
		out, err := p.Send(0, "exit")
		require.Equal(t, &Error{Kind: ErrExited, Detail: "exit status 3"}, err)
		require.Equal(t, "last words", out.Stderr)
	}
}

func TestPreloadIgnored(t *testing.T) {
	t.Parallel()
	_, _, err := Start(configFor(t, "LD_PRELOAD= $0 echo; true"))
	require.Equal(t, &Error{Kind: ErrNoPreload, Detail: "program has not loaded it"}, err)
}

func TestBlockedStart(t *testing.T) {
	t.Parallel()
	_, _, err := Start(configFor(t, "$0 pause; true"))
	require.ErrorIs(t, err, ErrBlocked)
	require.ErrorContains(t, err, "program is in ")
}

func TestMissingCommand(t *testing.T) {
	_, _, err := Start(Config{Argv: []string{"no-such-command"}})
	require.ErrorIs(t, err, exec.ErrNotFound)
}

func TestNoCompiler(t *testing.T) {
	t.Setenv("CC", " no-such-compiler -O0")
	err := compile(t.Context(), filepath.Join(t.TempDir(), "preload.so"))
	require.ErrorIs(t, err, ErrNoCompiler)
	require.ErrorContains(t, err, `tried no-such-compiler -O0: exec: "no-such-compiler":`)
}

// launchAndWait is the tool of TestNoDescendantOutlivesTheTool. It calls stop when stdin ends.
func launchAndWait(script string) {
	cmd := exec.Command("sh", "-c", script)
	cmd.Stdout = os.Stdout
	stop, err := launch(cmd)
	if err != nil {
		panic(err)
	}
	io.ReadAll(os.Stdin)
	stop()
}

func TestNoDescendantOutlivesTheTool(t *testing.T) {
	for _, killed := range []bool{false, true} {
		tool := exec.Command(os.Args[0])
		tool.Env = append(os.Environ(), "TEST_LAUNCH=(sleep 60; echo survived) & echo started; wait")
		in, err := tool.StdinPipe()
		require.NoError(t, err)
		out, err := tool.StdoutPipe()
		require.NoError(t, err)
		require.NoError(t, tool.Start())

		lines := bufio.NewScanner(out)
		require.True(t, lines.Scan())
		if killed {
			require.NoError(t, tool.Process.Kill())
		} else {
			require.NoError(t, in.Close())
		}
		require.False(t, lines.Scan(), "stdout ends with the last descendant")
		tool.Wait()
	}
}
