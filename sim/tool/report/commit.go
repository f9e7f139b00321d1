package report

import (
	"errors"
	"os/exec"
	"runtime/debug"

	"ticketing/sim"
)

// fullClient equals wasm.Full. Importing that package would make every user of this one link a WebAssembly runtime.
const fullClient = "full"

// Commit returns the abbreviated commit hash of the code under test, as stamped into this binary by "go build". It
// appends "-dirty" if the code differs from that commit.
//
// It returns "" under "go run" and "go test", which do not stamp binaries. It also returns "" if the client under test
// is not one of this module's, because a guest or driver could come from any repository.
func Commit(s sim.Spec) string {
	info, ok := debug.ReadBuildInfo()
	if !ok || s.Driver != "" || s.Client != "" && s.Client != fullClient {
		return ""
	}
	stamp := map[string]string{}
	for _, setting := range info.Settings {
		stamp[setting.Key] = setting.Value
	}

	commit := stamp["vcs.revision"]
	commit = commit[:min(len(commit), 10)]
	// The full client is compiled from the working tree, which may have changed since this binary was built.
	if commit != "" && (stamp["vcs.modified"] == "true" || s.Client == fullClient && treeDiffersFrom(commit)) {
		commit += "-dirty"
	}
	return commit
}

// treeDiffersFrom reports whether git finds differences between a commit and the working tree.
func treeDiffersFrom(commit string) bool {
	exit, ok := errors.AsType[*exec.ExitError](exec.Command("git", "diff", "--quiet", commit, "--").Run())
	return ok && exit.ExitCode() == 1
}

// AtCommit returns a suffix such as " at commit 0123456789", or "" if commit is empty.
func AtCommit(commit string) string {
	if commit == "" {
		return ""
	}
	return " at commit " + commit
}
