package sweep

import (
	"fmt"

	"ticketing/sim/adapter/host"
)

// A LimitError says which runs a [host.Limit] interrupted. The user needs to know them, because a client that allocates
// without end also exhausts the host. Exactly one of Seeds and File is set.
type LimitError struct {
	Err   error  // wraps the host.Limit
	Seeds Range  // a seed, or the batch that contains the interrupted seed
	File  string // the path of a replay file
}

// Error names the limit and the runs.
func (e *LimitError) Error() string {
	switch {
	case e.File != "":
		return fmt.Sprintf("%v (in %s)", e.Err, e.File)
	case e.Seeds.Len() == 1:
		return fmt.Sprintf("%v (in seed %d)", e.Err, e.Seeds.From)
	}
	return fmt.Sprintf("%v (in one of the seeds %v)", e.Err, e.Seeds)
}

// Unwrap returns e.Err.
func (e *LimitError) Unwrap() error { return e.Err }

// limitInSeeds returns err as a [LimitError] if it is a limit, and unchanged otherwise.
func limitInSeeds(err error, seeds Range) error {
	if !host.Reached(err) {
		return err
	}
	return &LimitError{Err: err, Seeds: seeds}
}

// limitInFile is like limitInSeeds for the runs of a replay file.
func limitInFile(err error, file string) error {
	if !host.Reached(err) {
		return err
	}
	return &LimitError{Err: err, File: file}
}
