package report

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"ticketing/sim"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/property"
	"ticketing/sim/spec"
	"ticketing/sim/tool/display"
	"ticketing/sim/tool/session"
	"ticketing/sim/tool/sweep"
)

// Program is the prefix that generated command lines use to invoke ticketsim. The default works from the module root.
// It must not be changed after first use.
var Program = "go run ./cmd/ticketsim"

// Command returns a POSIX shell command that runs ticketsim with args.
func Command(args ...string) string { return display.ShellCommand(Program, args...) }

// SeedCommand returns the command that runs a seed, with any extra flags appended. It reproduces a result only with the
// code that produced it.
func SeedCommand(seed uint64, s sim.Spec, flags ...string) string {
	mix := s
	mix.Scenario = ""
	if scenario.ForSeed(s, seed) == scenario.ForSeed(mix, seed) {
		s = mix
	}
	return specCommand([]string{"run", strconv.FormatUint(seed, 10)}, s, flags...)
}

// LimitCommand returns the command that repeats the runs that a limit interrupted in the sweep t.
func LimitCommand(e *sweep.LimitError, t *sweep.Total) string {
	known := KnownFlag(t.Known)
	switch {
	case e.File != "":
		return ReplayCommand(e.File, t.Spec, known...)
	case e.Seeds.Len() == 1:
		return SeedCommand(e.Seeds.From, t.Spec, known...)
	}
	return sweepCommand(t, e.Seeds)
}

// RepeatCommand returns the command that repeats the sweep r, from the same first seed.
func RepeatCommand(r *sweep.Result) string {
	if r.Flags.For > 0 {
		return sweepCommand(&r.Total, r.Range(), "--for", r.Flags.For.String())
	}
	return sweepCommand(&r.Total, r.Range())
}

// sweepCommand returns the command that sweeps the given seeds with t's settings, with any extra flags appended.
func sweepCommand(t *sweep.Total, seeds sweep.Range, flags ...string) string {
	return specCommand([]string{"sweep", "--seeds", seeds.String()}, t.Spec, append(KnownFlag(t.Known), flags...)...)
}

// ResultCommand returns a command that reproduces r from its seed. The command includes --known if the run needs it,
// and --repeat if the failure may take several runs to appear.
func ResultCommand(r *sim.Result) string {
	flags := KnownFlag(r.Known)
	// An internal error may also need --repeat to reproduce. The bug could be in simulator code that is used only when
	// a run is repeated, such as the code that copies a cluster.
	if property.NeedsRepeat(r.Property) || r.Verdict == sim.InternalError {
		flags = append(flags, "--repeat")
	}
	return SeedCommand(r.Seed, r.Spec, flags...)
}

// ReplayCommand returns the command that replays a file, with any extra flags appended. s is the Spec that the file was
// recorded with. The command names the client explicitly because, for security, ticketsim runs a package or driver only
// if it appears on the command line.
func ReplayCommand(file string, s sim.Spec, flags ...string) string {
	// Keep ticketsim from mistaking the file name for a seed or a flag.
	if _, err := spec.ParseNumber(file); err == nil || strings.HasPrefix(file, "-") {
		file = "./" + file
	}
	return specCommand([]string{"run", file}, s.OnlyClient(), flags...)
}

// KnownFlag returns the arguments that pass a list of known violations to ticketsim, or nil if the list is empty.
func KnownFlag(known spec.Known) []string {
	if known == "" {
		return nil
	}
	return []string{"--known", string(known)}
}

// specCommand returns a command that consists of args, the flags for s, and any extra flags.
func specCommand(args []string, s sim.Spec, flags ...string) string {
	return Command(slices.Concat(args, specFlags(s), flags)...)
}

// specFlags returns the arguments that pass s to ticketsim.
func specFlags(s sim.Spec) (args []string) {
	for _, setting := range s.Settings() {
		args = append(args, "--"+setting.Name, setting.Value)
	}
	return args
}

// Findings is like [sweep.Findings], but also sets each finding's Command, and reorders the findings that violate one
// rule so that the shortest counterexample leads; see [sweep.CompareShown].
func Findings(results ...*sweep.Result) []sweep.Finding {
	ranked := sweep.Findings(results...)
	findings := slices.Clone(ranked)
	for _, g := range groupsOf(ranked) {
		byLength := slices.SortedStableFunc(slices.Values(g.members), func(a, b int) int {
			return sweep.CompareShown(ranked[a], ranked[b])
		})
		for n, i := range g.members { // The group keeps its positions, so the most frequent rule still comes first.
			findings[i] = ranked[byLength[n]]
		}
	}

	for i := range findings {
		findings[i].Command = cmp.Or(findingCommand(&findings[i]), leadingSweepCommand(&findings[i], results))
	}
	return findings
}

// findingCommand returns a command that reproduces f in one run, or "" if there is none. It prefers the replay file,
// because the code may have changed since the sweep, and the seed may then pass.
func findingCommand(f *sweep.Finding) string {
	switch {
	case !f.Fails() || !session.Reproducible(&f.Example):
		return ""
	case f.ReplayFile != "":
		return ReplayCommand(f.ReplayFile, f.Example.Spec, KnownFlag(f.ReplayKnown)...)
	}
	return exampleCommand(f)
}

// exampleCommand returns the command that runs the seed of f's example, and shrinks it if the sweep did.
func exampleCommand(f *sweep.Finding) string {
	if f.Shrunk {
		return ResultCommand(&f.Example) + " --shrink"
	}
	return ResultCommand(&f.Example)
}

// leadingSweepCommand returns the command that repeats a sweep up to f's example, or "" if no seed of the results hit
// f. It uses a single job, so that every earlier seed runs in the same process.
func leadingSweepCommand(f *sweep.Finding, results []*sweep.Result) string {
	isExample := func(g sweep.Finding) bool {
		return g.ID == f.ID && g.Example.Seed == f.Example.Seed && g.Example.Spec == f.Example.Spec
	}
	for _, r := range results {
		if slices.ContainsFunc(r.Failures(), isExample) {
			return sweepCommand(&r.Total, sweep.Range{From: r.First, To: f.Example.Seed + 1}, "--jobs", "1")
		}
	}
	return ""
}
