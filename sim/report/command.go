package report

import (
	"strconv"
	"strings"

	"ticketing/sim"
)

// plainArgument has the characters that mean nothing to a shell.
const plainArgument = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-"

// Command is a command line of ticketsim, for a shell in the root of this module.
func Command(args ...string) string {
	line := "go run ./cmd/ticketsim"
	for _, a := range args {
		if a == "" || strings.Trim(a, plainArgument) != "" {
			a = "'" + strings.ReplaceAll(a, "'", `'\''`) + "'"
		}
		line += " " + a
	}
	return line
}

// SeedCommand is the command line that runs the world of a result again, on the same build.
func SeedCommand(r *sim.Result) string {
	args := []string{"run", strconv.FormatUint(r.Seed, 10)}
	if sim.Mixed(r.Seed) != r.Scenario {
		args = append(args, "--scenario", r.Scenario)
	}
	return Command(args...)
}
