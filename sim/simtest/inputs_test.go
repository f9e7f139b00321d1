package simtest_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/sim/adapter/process/drivertest"
	"ticketing/sim/simtest/long"
)

const usersTest = `package mine_test

import (
	"testing"

	"ticketing/sim"
	"ticketing/sim/simtest"
)

func run(t *testing.T, s sim.Spec) {
	s.Ops = 4
	if _, err := simtest.Failures(simtest.Options{Spec: s, Seeds: 1}); err != nil {
		t.Fatal(err)
	}
}

func TestGuest(t *testing.T)  { run(t, sim.Spec{Client: "./simguest"}) }
func TestDriver(t *testing.T) { run(t, sim.Spec{Driver: "echo ready wire=0.3; read new; read acquire"}) }
`

// A user's test imports neither the guest nor the library that it connects, which may be in a module of its own.
func TestGoTestSeesChangesOfTheClient(t *testing.T) {
	long.Only(t)
	root, err := filepath.Abs("../..")
	require.NoError(t, err)
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join(root, name))
		require.NoError(t, err)
		return string(text)
	}
	work := t.TempDir()
	// go test saves no result that depends on a file that has just changed, so the files are backdated.
	changed := time.Unix(1e9, 0)
	write := func(name, text string) {
		name = filepath.Join(work, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o777))
		require.NoError(t, os.WriteFile(name, []byte(text), 0o666))
		changed = changed.Add(time.Minute)
		require.NoError(t, os.Chtimes(name, changed, changed))
		require.NoError(t, os.Chtimes(filepath.Dir(name), changed, changed))
	}
	write("lib/go.mod", "module lib\n")
	write("lib/lib.go", "package lib\n")
	write("mine/go.mod", strings.Replace(read("go.mod"), "module ticketing", "module mine", 1)+
		"require ticketing v0.0.0\nrequire lib v0.0.0\nreplace lib => ../lib\nreplace ticketing => "+root+"\n")
	write("mine/go.sum", read("go.sum"))
	write("mine/sim_test.go", usersTest)
	write("mine/simguest/main.go", read("sim/example/main.go"))
	write("mine/simguest/lib.go", "package main\nimport _ \"lib\"\n")

	isCached := func(test string) bool {
		cmd := exec.Command("go", "test", "-vet=off", "-run", test, ".")
		cmd.Dir = filepath.Join(work, "mine")
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return strings.Contains(string(out), "(cached)")
	}
	require.False(t, isCached("Guest"))
	require.True(t, isCached("Guest"))
	write("lib/lib.go", "package lib\n// edited\n")
	require.False(t, isCached("Guest"))

	t.Run("driver", func(t *testing.T) {
		drivertest.Need(t)
		require.False(t, isCached("Driver"))
		require.False(t, isCached("Driver"))
	})
}
