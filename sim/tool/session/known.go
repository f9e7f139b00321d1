package session

import (
	"fmt"
	"io"
	"os"

	"ticketing/sim/spec"
)

const knownBytesMax = 64 << 10

// LoadKnown reads a list of known violations from the named file; see [spec.ParseKnown] for the format. The file must
// not exceed 64 KiB. Errors include the file name.
func LoadKnown(name string) (spec.Known, error) {
	f, err := os.Open(name)
	if err != nil {
		return "", err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, knownBytesMax+1))
	if err != nil {
		return "", err
	}
	if len(text) > knownBytesMax {
		return "", fmt.Errorf("%s: more than %d bytes", name, knownBytesMax)
	}

	k, err := spec.ParseKnown(string(text))
	if err != nil {
		return "", fmt.Errorf("%s: %w", name, err)
	}
	return k, nil
}
