package ticketing

import (
	"io/fs"
	"maps"
	"os/exec"
	"path"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

// If a package were left out, a sweep would take the results of the code before an edit for those of the code after it.
func TestSourceHasEveryPackageOfTheSimulator(t *testing.T) {
	const folders = `{{if and .Module .Module.Main}}{{slice .ImportPath (len .Module.Path)}}{{end}}`
	out, err := exec.Command("go", "list", "-buildvcs=false", "-deps", "-f", folders, "./cmd/ticketsim").Output()
	require.NoError(t, err)
	require.Contains(t, string(out), "/client/demux\n")
	for _, folder := range strings.Fields(string(out)) {
		_, err := fs.Stat(source, path.Clean("."+folder))
		require.NoError(t, err, "add the folder to the files that source.go embeds")
	}
}

func TestOnlyCodeChangesTheHash(t *testing.T) {
	tree := fstest.MapFS{"sim/a.go": {Data: []byte("old")}}
	for name, changes := range map[string]bool{
		"sim/a.go": true, "sim/b.go": true, "sim/preload/clock.c": true, "go.mod": true,
		"sim/a_test.go": false, "sim/testdata/b.go": false, "sim/README.md": false, "sim/a.go.orig": false,
	} {
		edited := maps.Clone(tree)
		edited[name] = &fstest.MapFile{Data: []byte("new")}
		require.Equal(t, changes, hashCode(edited) != hashCode(tree), name)
	}
}
