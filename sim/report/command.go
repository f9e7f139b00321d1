package report

import (
	"path"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"ticketing/sim"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/sweep"
)

// shellSafe lists the characters that need no quoting.
const shellSafe = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-,=:"

// Command returns a POSIX shell command that runs ticketsim with args from the root of this module. If args
// name the package of a client, the command also works in another module that has ticketsim as a tool.
func Command(args ...string) string {
	line := "go run ./cmd/ticketsim"
	if i := slices.Index(args, "--client"); i >= 0 && i+1 < len(args) && strings.ContainsAny(args[i+1], "./") {
		line = "go run " + path.Dir(reflect.TypeFor[sim.Config]().PkgPath()) + "/cmd/ticketsim"
	}
	for _, a := range args {
		if a == "" || strings.Trim(a, shellSafe) != "" {
			a = "'" + strings.ReplaceAll(a, "'", `'\''`) + "'"
		}
		line += " " + a
	}
	return line
}

// SeedCommand returns the command that runs a seed. It reproduces a result only on the build that produced it.
func SeedCommand(seed uint64, s sim.Spec) string {
	if scenario.ForSeed(s, seed).Scenario == scenario.Mixed(seed) {
		s.Scenario = ""
	}
	return runCommand(strconv.FormatUint(seed, 10), s)
}

// ReplayCommand returns the command that replays a file of the given Spec, named by its path or its one-line form. The
// command repeats the client, because ticketsim runs no package or driver that only a file names.
func ReplayCommand(file string, s sim.Spec) string {
	return runCommand(file, s.OnlyClient())
}

func runCommand(target string, s sim.Spec) string {
	args := []string{"run", target}
	for _, setting := range s.Settings() {
		args = append(args, "--"+setting.Name, setting.Value)
	}
	return Command(args...)
}

// findingCommand returns a command that reproduces f. It prefers the seed while that is valid, because the reader may
// not have the replay file.
func findingCommand(f *sweep.Finding) string {
	if f.Stale && f.ReplayFile != "" {
		return ReplayCommand(f.ReplayFile, f.Example.Spec)
	}
	s := f.Example.Spec
	if f.Example.Violations != nil {
		s.Known, _ = s.Known.Split(f.Example.Violations) // The whole list may be long.
	}
	return SeedCommand(f.Example.Seed, s)
}
