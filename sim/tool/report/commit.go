package report

import (
	"runtime/debug"

	"ticketing/sim"
)

// Commit returns the abbreviated commit of the code that the runs of s test, followed by "-dirty" if files had been
// changed since. That is the commit with which go build has stamped this program.
//
// It returns "" if the commit is not known: go run and go test stamp none, and a guest or a driver is no part of the
// program, so it may come from any commit of any repository.
func Commit(s sim.Spec) string {
	info, ok := debug.ReadBuildInfo()
	if !ok || s.OnlyClient() != (sim.Spec{}) {
		return ""
	}
	stamp := map[string]string{}
	for _, setting := range info.Settings {
		stamp[setting.Key] = setting.Value
	}

	commit := stamp["vcs.revision"]
	commit = commit[:min(len(commit), 10)]
	if commit != "" && stamp["vcs.modified"] == "true" {
		commit += "-dirty"
	}
	return commit
}

// AtCommit returns the words that follow a seed, as in " at commit 0123456789", or "" if commit is empty.
func AtCommit(commit string) string {
	if commit == "" {
		return ""
	}
	return " at commit " + commit
}
