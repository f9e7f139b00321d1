package process

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash"
	"io"
	"os"
	"path/filepath"
	"strings"
)

// hashedMax is how many bytes of a file enter the hash.
const hashedMax = 1 << 30

// buildHash identifies the code of a running driver by content, so that its location does not matter. It is never 0.
func buildHash(ready string, pid int) uint64 {
	h := sha256.New()
	io.WriteString(h, ready)

	proc := fmt.Sprintf("/proc/%d/", pid)
	hashFile(h, proc+"exe")
	cmdline, _ := os.ReadFile(proc + "cmdline") // What cannot be read is left out.
	for _, arg := range strings.Split(string(cmdline), "\x00")[1:] {
		for _, name := range filepath.SplitList(arg) { // such as a class path
			if !filepath.IsAbs(name) {
				name = proc + "cwd/" + name
			}
			hashFile(h, name)
		}
	}
	return binary.BigEndian.Uint64(h.Sum(nil)) | 1
}

// hashFile writes the named file to h, if that is a regular file and can be read.
func hashFile(h hash.Hash, name string) {
	if info, err := os.Stat(name); err != nil || !info.Mode().IsRegular() {
		return
	}
	if f, err := os.Open(name); err == nil {
		defer f.Close()
		io.CopyN(h, f, hashedMax)
	}
}
