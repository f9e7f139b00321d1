package report

import (
	"os/exec"
	"runtime/debug"
	"strings"
)

// Commit returns the abbreviated commit of the running program, followed by "-dirty" if files have been changed since.
// Programs started by go run or go test are not stamped with one, so Commit then asks git about the working directory.
// It returns "" if that fails too.
func Commit() string {
	stamp := map[string]string{}
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			stamp[s.Key] = s.Value
		}
	}
	if commit := stamp["vcs.revision"]; commit != "" {
		commit = commit[:min(len(commit), 10)]
		if stamp["vcs.modified"] == "true" {
			commit += "-dirty"
		}
		return commit
	}
	out, _ := exec.Command("git", "describe", "--always", "--dirty", "--abbrev=10", "--exclude=*").Output()
	return strings.TrimSpace(string(out))
}

// AtCommit returns the words that follow a seed, as in " at commit 0123456789", or "" if commit is empty.
func AtCommit(commit string) string {
	if commit == "" {
		return ""
	}
	return " at commit " + commit
}
