package child

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim/adapter"
	"ticketing/sim/simtest/long"
)

// sanitized returns a function like configFor, for a test program that is compiled with the given flags.
func sanitized(t *testing.T, flags string) func(script string) Config {
	config := configFor(t, "")
	path, err := build(t, "program.c", strings.Fields(flags)...)
	if err == nil {
		err = exec.Command(path, "echo").Run()
	}
	if err != nil {
		t.Skipf("%s does not work here even without the simulator: %v", flags, err)
	}
	return func(script string) Config {
		config.Argv = []string{"sh", "-c", script, path}
		return config
	}
}

func TestSanitizersReportNothingInACorrectProgram(t *testing.T) {
	all := []string{"address", "thread", "undefined", "leak", "address -static-libasan"}
	for _, name := range all[:long.N(2, len(all))] {
		t.Run(name, func(t *testing.T) {
			flags := "-fsanitize=" + name
			// The thread sanitizer must be linked dynamically, which Clang does only if asked. GCC rejects this query.
			if dir, err := CC("-print-runtime-dir").Output(); err == nil && name == "thread" {
				flags += " -shared-libsan -Wl,-rpath," + string(dir)
			}
			configFor := sanitized(t, flags)
			for _, script := range []string{"$0 sanitized", "ASAN_OPTIONS= TSAN_OPTIONS= $0 sanitized"} {
				p, out := start(t, configFor(script))
				require.Empty(t, out.Stderr)
				require.Empty(t, expect(t, p, opened, "connect 0; ccaabb"))
				require.Empty(t, expect(t, p, adapter.Input{Kind: adapter.Received, Data: []byte("abc")}, ""))
				require.Empty(t, expect(t, p, ended, "close 0"))
			}
		})
	}
}

func TestUserSanitizerOptionsAreKept(t *testing.T) {
	overflow := func(config Config, want string) {
		t.Helper()
		p, _ := start(t, config)
		_, err := p.Send(0, "overflow")
		require.ErrorContains(t, err, want)
	}
	t.Setenv("ASAN_OPTIONS", "symbolize=0")
	overflow(sanitized(t, "-fsanitize=address -DOWN_OPTIONS")("$0 echo"), "exit status 43")

	configFor := sanitized(t, "-fsanitize=address")
	overflow(configFor("ASAN_OPTIONS=symbolize=0:exitcode=41 $0 echo"), "exit status 41")
	t.Setenv("ASAN_OPTIONS", "symbolize=0:exitcode=42")
	overflow(configFor("$0 echo"), "exit status 42")
}

func TestUserPreloadIsKept(t *testing.T) {
	config := configFor(t, "echo $LD_PRELOAD; read line")
	t.Setenv("LD_PRELOAD", "libm.so.6")
	_, out := start(t, config)
	require.Equal(t, config.Library+" libm.so.6", describe(out))
}
