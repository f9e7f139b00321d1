package process

import (
	"archive/zip"
	"bytes"
	"os"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/process/drivertest"
	"ticketing/sim/adapter/process/internal/child"
	"ticketing/sim/adapter/process/internal/lines"
)

// openOrSkip opens a driver. It skips the test on a machine that cannot simulate one, since go test needs only Go.
func openOrSkip(t *testing.T, command string) *adapter.Adapter {
	drivertest.Need(t)
	a, err := Open(t.Context(), command)
	require.NoError(t, err)
	return a
}

func TestBuildFollowsTheCode(t *testing.T) {
	t.Chdir(t.TempDir())
	build := func(name, comment, version string) uint64 {
		script := "echo ready wire=0.3 build=$1; read line # " + comment + "\n"
		require.NoError(t, os.WriteFile(name, []byte(script), 0o666))
		a := openOrSkip(t, "sh "+name+" "+version)
		return a.Build
	}
	first := build("a", "old", "1")
	require.Equal(t, first, build("b", "old", "1"))
	require.NotEqual(t, first, build("a", "new", "1"))
	require.NotEqual(t, first, build("a", "old", "2"))
}

func TestBuildCoversModules(t *testing.T) {
	// The shell stands in for a runtime. It loads what is not named in its arguments.
	build := func(changed string) uint64 {
		t.Chdir(t.TempDir())
		for _, name := range []string{"lib.rb", "main.dll", "lazy.dll", "unused.rb", "log.txt"} {
			text := "# " + name
			if name == changed {
				text += " has changed"
			}
			require.NoError(t, os.WriteFile(name, []byte(text), 0o666))
		}
		a := openOrSkip(t, ". ./lib.rb; . ./main.dll; . ./log.txt; echo ready wire=0.3; read line")
		return a.Build
	}
	first := build("")
	for name, matters := range map[string]bool{"lib.rb": true, "lazy.dll": true, "unused.rb": false, "log.txt": false} {
		require.Equal(t, matters, build(name) != first, name)
	}
}

// Every run starts the driver anew, so an edit would otherwise be tested under the build from before it.
func TestDriverMustNotChange(t *testing.T) {
	t.Chdir(t.TempDir())
	files := map[string]string{
		"run":    "#!/bin/sh\nexec sh driver log\n",
		"driver": ". ./lib.rb; echo ready wire=0.3; read new; echo started >>$1; read line\n",
		"lib.rb": "", "log": "",
	}
	write := func(name, more string) { require.NoError(t, os.WriteFile(name, []byte(files[name]+more), 0o777)) }
	for name := range files {
		write(name, "")
	}
	a := openOrSkip(t, "./run")
	c := a.New().(*client)
	defer c.Close()

	for _, name := range []string{"run", "driver", "lib.rb"} {
		write(name, "# edited\n")
		require.ErrorContains(t, c.Start(0, &adapter.Setup{}), name+" changed while the driver was being tested")
		write(name, "")
		require.NoError(t, c.Start(0, &adapter.Setup{}), "only the time of the file, and the log, have changed")
	}
}

func TestCodeInClassFolder(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, fstest.MapFS{"A.class": {}, "b/c/D.class": {}, "findings/plan.json": {}}))
	require.Equal(t, []string{dir + "/A.class", dir + "/b/c/D.class"}, codeAt(dir))
}

func TestCodeInClassPath(t *testing.T) {
	var jar bytes.Buffer
	archive := zip.NewWriter(&jar)
	manifest := "Main-Class: A\r\nClass-Path: b.jar li\r\n b/c.jar\r\n\r\n"
	require.NoError(t, archive.AddFS(fstest.MapFS{"META-INF/MANIFEST.MF": {Data: []byte(manifest)}}))
	require.NoError(t, archive.Close())
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(dir+"/a.jar", jar.Bytes(), 0o666))
	require.Equal(t, []string{dir + "/b.jar", dir + "/lib/c.jar", dir + "/a.jar"}, codeAt(dir+"/a.jar"))
}

func TestCalls(t *testing.T) {
	cs := newCalls()
	end := func(number uint64, o trace.Outcome) error {
		_, err := cs.end(lines.Return{Op: number, Outcome: o})
		return err
	}
	acquire := &adapter.Input{Kind: adapter.Acquire, Op: 7}

	first := cs.begin(acquire)
	var failure *trace.Failure
	require.ErrorAs(t, end(first, trace.Released), &failure)
	require.NoError(t, end(first, trace.Granted))
	require.ErrorContains(t, end(first, trace.Granted), "no such call")
	require.Equal(t, first, cs.latest[acquire.Op], "a late cancel still names the call")

	second := cs.begin(acquire)
	require.NotEqual(t, first, second)
	require.NoError(t, end(second, trace.Busy))
	require.Equal(t, first, cs.granted[acquire.Op])

	release := cs.begin(&adapter.Input{Kind: adapter.Release, Op: 8})
	require.ErrorContains(t, end(release, trace.Expired), "is a release")
	require.ErrorAs(t, end(release, trace.Granted), &failure)
}

func TestRemedy(t *testing.T) {
	stderr := "\x1b[2Jboom\n"
	err := withRemedy(&child.Error{Kind: child.ErrUnsupported, Stderr: stderr})
	require.ErrorIs(t, err, child.ErrUnsupported)
	require.ErrorContains(t, err, "in a Linux container with glibc\nit printed:  [2Jboom")
}
