package session

import (
	"cmp"
	"fmt"
	"os"

	"ticketing/model/textfile"
	"ticketing/sim/spec"
)

var knownFormat = textfile.Format{BytesMax: 64 << 10}

// LoadKnown reads a list of known violations from the named file; see [spec.ParseKnown] for the format, and package
// [textfile] for the encodings. The file must not exceed 64 KiB. Errors include the file name and the line number.
//
// LoadKnown also applies check to each line. Pass [spec.Known.CheckBuiltIn] unless the client has checks of its own.
func LoadKnown(name string, check func(spec.Known) error) (spec.Known, error) {
	f, err := os.Open(name)
	if err != nil {
		return "", err
	}
	defer f.Close()

	var entries []string
	err = knownFormat.Read(f, func(line string, _ int) error {
		known, err := spec.ParseKnown(line)
		entries = append(entries, known.Entries()...)
		return cmp.Or(err, check(known))
	})
	if err != nil {
		return "", fmt.Errorf("%s: %w", name, err)
	}
	return spec.KnownOf(entries...), nil
}
