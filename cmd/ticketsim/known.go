package main

import (
	"os"

	"ticketing/sim/spec"
	"ticketing/sim/tool/sweep"
)

const knownFlagHelp = "Accept the violations in FILE, one ID=SHARE% per line. Fail on others, and on an ID in over " +
	"three times its share of the seeds. A sweep with an empty file prints the lines. ID,ID,... can stand for a file."

// A knownFlag is the value of --known.
type knownFlag struct {
	list  spec.Known
	text  string // the flag's argument
	given bool
}

// UnmarshalText reads the named file or, if there is none, takes text for the list itself.
func (k *knownFlag) UnmarshalText(text []byte) (err error) {
	k.text, k.given = string(text), true
	if _, missing := os.Stat(string(text)); missing != nil {
		if k.list, err = spec.ParseKnown(string(text)); err == nil && k.list != "" {
			return nil
		}
	}
	k.list, err = sweep.LoadKnown(string(text))
	return err
}
