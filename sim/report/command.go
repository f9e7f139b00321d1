package report

import (
	"strconv"
	"strings"

	"ticketing/sim"
	"ticketing/sim/sweep"
)

// shellSafe lists the characters that need no quoting.
const shellSafe = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-"

// Command returns a POSIX shell command that runs ticketsim with args from the root of this module.
func Command(args ...string) string {
	line := "go run ./cmd/ticketsim"
	for _, a := range args {
		if a == "" || strings.Trim(a, shellSafe) != "" {
			a = "'" + strings.ReplaceAll(a, "'", `'\''`) + "'"
		}
		line += " " + a
	}
	return line
}

// SeedCommand returns the command that reproduces r from its seed. It is valid only for the build that produced r.
func SeedCommand(r *sim.Result) string {
	args := []string{"run", strconv.FormatUint(r.Seed, 10)}
	if sim.Mixed(r.Seed) != r.Scenario {
		args = append(args, "--scenario", r.Scenario)
	}
	return Command(args...)
}

// findingCommand returns a command that reproduces f. It prefers the seed while that is valid, because the reader may
// not have the replay file.
func findingCommand(f *sweep.Finding) string {
	if f.Stale && f.ReplayFile != "" {
		return Command("run", f.ReplayFile)
	}
	return SeedCommand(&f.Example)
}
