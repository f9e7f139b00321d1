package child

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim/adapter/host"
)

// counting is a program whose output depends on all its earlier input. Each step ends in the middle of a line.
const counting = `n=0; while read line; do n=$((n + line)); printf '%s\nsum ' $n; echo logged $n >&2; done`

func TestSignalFromOutsideGoesUnnoticed(t *testing.T) {
	for _, signal := range []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM, syscall.SIGINT, syscall.SIGSTOP} {
		t.Run(signal.String(), func(t *testing.T) {
			t.Parallel()
			p, _ := start(t, configFor(t, counting))
			for i, want := range []string{"1", "sum 2", "sum 3", "sum 4", "sum 5"} {
				if i > 0 {
					require.NoError(t, syscall.Kill(p.Pid(), signal))
				}
				out, err := p.Send(0, "1")
				require.NoError(t, err)
				require.Equal(t, []string{want}, out.Lines)
				require.Equal(t, "logged "+want[len(want)-1:]+"\n", out.Stderr)
			}
		})
	}
}

func TestSignalThatRecursIsTheProgramsOwn(t *testing.T) {
	p, _ := start(t, configFor(t, `read line; echo last words >&2; kill -s KILL $$`))
	out, err := p.Send(0, "")
	require.ErrorIs(t, err, ErrExited)
	require.ErrorContains(t, err, "signal: killed")
	require.Equal(t, "last words\n", out.Stderr)
}

// A crash that comes and goes is a bug too, so it must not be forgiven like a signal from outside.
func TestFaultIsNotRepaired(t *testing.T) {
	p, _ := start(t, configFor(t, counting))
	require.NoError(t, syscall.Kill(p.Pid(), syscall.SIGSEGV))
	_, err := p.Send(0, "1")
	require.ErrorIs(t, err, ErrExited)
}

func TestRepeatedSignalsAreNotACrash(t *testing.T) {
	t.Chdir(t.TempDir())
	p, _ := start(t, configFor(t, `[ ! -e started ] || kill -s KILL $$; : >started; `+counting))
	require.NoError(t, syscall.Kill(p.Pid(), syscall.SIGKILL))
	_, err := p.Send(0, "1")
	require.ErrorIs(t, err, host.Killed)
}
