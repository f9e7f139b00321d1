package report

import (
	"strconv"
	"strings"

	"ticketing/sim"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/property"
	"ticketing/sim/tool/sweep"
)

// shellSafe lists the characters that need no quoting.
const shellSafe = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-,=:"

// Program is how the commands of this package start ticketsim. The default works in the root of this module. Change it
// only before the first use.
var Program = "go run ./cmd/ticketsim"

// Command returns a POSIX shell command that runs ticketsim with args.
func Command(args ...string) string { return ShellCommand(Program, args...) }

// ShellCommand appends args to the start of a POSIX shell command, and quotes them where necessary.
func ShellCommand(line string, args ...string) string {
	for _, a := range args {
		if a == "" || strings.Trim(a, shellSafe) != "" {
			a = "'" + strings.ReplaceAll(a, "'", `'\''`) + "'"
		}
		line += " " + a
	}
	return line
}

// SeedCommand returns the command that runs a seed. It reproduces a result only with the code that produced it.
func SeedCommand(seed uint64, s sim.Spec) string {
	if scenario.ForSeed(s, seed).Scenario == scenario.Mixed(seed) {
		s.Scenario = ""
	}
	return runCommand(strconv.FormatUint(seed, 10), s)
}

// ResultCommand is the [SeedCommand] of r. Of the known violations, whose list may be long, it has those that r shows.
// If it may take repetitions to show the failure, the command asks for them.
func ResultCommand(r *sim.Result) string {
	s := r.Spec
	if r.Violations != nil { // A run that crashes has lost them.
		s.Known, _ = s.Known.Split(r.Violations)
	}
	// Besides a difference between runs, a repetition can hit a bug of the simulator, for example in copying a cluster.
	if property.NeedsRepeat(r.Property) || r.Verdict == sim.InternalError {
		return SeedCommand(r.Seed, s) + " --repeat"
	}
	return SeedCommand(r.Seed, s)
}

// ReplayCommand returns the command that replays a file of the given Spec. The command repeats the client, because
// ticketsim runs no package or driver that only a file names. Any further flags come last.
func ReplayCommand(file string, s sim.Spec, flags ...string) string {
	return runCommand(file, s.OnlyClient(), flags...)
}

func runCommand(target string, s sim.Spec, flags ...string) string {
	args := []string{"run", target}
	for _, setting := range s.Settings() {
		args = append(args, "--"+setting.Name, setting.Value)
	}
	return Command(append(args, flags...)...)
}

// findingCommand returns a command that reproduces f, or "" if there is none. If a seed and a file both do, preferFile
// chooses: the file is shrunk, but only a reader on this machine is sure to have it.
func findingCommand(f *sweep.Finding, preferFile bool) string {
	switch {
	case !f.Fails() || !sweep.Reproducible(&f.Example):
		return ""
	case f.Runs == 0 || preferFile && f.ReplayFile != "":
		return ReplayCommand(f.ReplayFile, f.Example.Spec)
	}
	return ResultCommand(&f.Example)
}
