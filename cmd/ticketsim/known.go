package main

import (
	"cmp"
	"fmt"
	"os"

	"ticketing/sim/spec"
	"ticketing/sim/tool/session"
)

const knownFlagHelp = "Accept the known violations listed in FILE, one ID=N% per line, where N% is the expected " +
	"percentage of seeds. A sweep still fails if an ID occurs over three times as often as expected. To generate " +
	"the lines, sweep with an empty file. You can also pass a comma-separated list of IDs instead of a file."

// loadKnown loads and merges the --known lists. Each argument is a file name or, if no such file exists, an inline list
// of failure IDs.
func (f *specFlags) loadKnown() (all spec.Known, err error) {
	for _, arg := range f.Known {
		list, err := spec.ParseKnown(arg)
		err = cmp.Or(err, f.checkKnown(list))
		if _, statErr := os.Stat(arg); statErr == nil || err == nil && list == "" {
			list, err = session.LoadKnown(arg, f.checkKnown)
		} else if err != nil {
			err = fmt.Errorf("%v; as a list of IDs: %w", statErr, err)
		}
		if err != nil {
			return "", fmt.Errorf("--known: %w", err)
		}
		all = all.Union(list)
	}
	return all, nil
}

// checkKnown rejects a misspelled rule, unless the client is a user's guest, which can report properties of its own.
func (f *specFlags) checkKnown(list spec.Known) error {
	if f.Client != "" && !isBuiltIn(string(f.Client)) {
		return nil
	}
	return list.CheckBuiltIn()
}
