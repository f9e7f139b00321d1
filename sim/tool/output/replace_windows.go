package output

import "io"

// replace overwrites the file, because Windows has no atomic replacement.
func replace(name string, render func(io.Writer) error) error { return writeThrough(name, render) }
