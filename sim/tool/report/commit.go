package report

import (
	"runtime/debug"

	"ticketing/sim"
)

// Commit returns the abbreviated commit hash of the code under test, as stamped into this binary by "go build". It
// appends "-dirty" if the working tree had uncommitted changes.
//
// It returns "" under "go run" and "go test", which do not stamp binaries. It also returns "" if the client under test
// is a WebAssembly guest or a driver, because those are built separately and could come from any repository.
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

// AtCommit returns a suffix such as " at commit 0123456789", or "" if commit is empty.
func AtCommit(commit string) string {
	if commit == "" {
		return ""
	}
	return " at commit " + commit
}
