package main

import (
	"fmt"
	"os"

	"ticketing/sim/spec"
	"ticketing/sim/tool/sweep"
)

const knownFlagHelp = "Accept the violations in FILE, one ID=SHARE% per line. Fail on others, and on an ID in over " +
	"three times its share of the seeds. A sweep with an empty file prints the lines. ID,ID,... can stand for a file."

// loadKnown returns the union of the arguments of --known. An argument that names no file may be a list of IDs.
func loadKnown(args []string) (all spec.Known, err error) {
	for _, arg := range args {
		list, err := spec.ParseKnown(arg)
		if _, statErr := os.Stat(arg); statErr == nil || list == "" {
			list, err = sweep.LoadKnown(arg)
		}
		if err != nil {
			return "", fmt.Errorf("--known: %w", err)
		}
		all = all.Union(list)
	}
	return all, nil
}
