// Package ticketing identifies the source from which the simulator was compiled. It is in the root of the module
// because a package can embed only the files below it.
//
// The lock client is package [ticketing/client], and the simulator is package [ticketing/sim].
package ticketing

import (
	"crypto/sha256"
	"embed"
	"encoding/binary"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"
)

//go:embed go.mod checker client cmd/internal/live cmd/ticketsim model network sim
var source embed.FS

// SourceHash returns a hash of the code of the simulator and of this module's client, as it was when the program was
// compiled. Any edit of that code changes it. Tests and documents do not, nor do the directory, the platform, the
// version of Go or the flags of the compiler.
func SourceHash() uint64 { return sourceHash() }

var sourceHash = sync.OnceValue(func() uint64 { return hashCode(source) })

// hashCode returns a hash of the names and contents of the files in tree that are code.
func hashCode(tree fs.FS) uint64 {
	h := sha256.New()
	// Reading embedded files cannot fail.
	_ = fs.WalkDir(tree, ".", func(name string, _ fs.DirEntry, _ error) error {
		if isCode(name) {
			text, _ := fs.ReadFile(tree, name)
			fmt.Fprintf(h, "%s %d\n", name, len(text))
			h.Write(text)
		}
		return nil
	})
	return binary.BigEndian.Uint64(h.Sum(nil))
}

// isCode reports whether the named file can have an effect on a simulation.
func isCode(name string) bool {
	if strings.HasSuffix(name, "_test.go") || strings.Contains(name, "/testdata/") {
		return false
	}
	return slices.Contains([]string{".go", ".s", ".c", ".h", ".mod"}, path.Ext(name))
}
