package sweep

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"ticketing/sim"
	"ticketing/sim/spec"
	"ticketing/sim/tool/exit"
	"ticketing/sim/tool/session"
)

// resultsDir is the subdirectory that holds a sweep directory's result files.
const resultsDir = "sweeps"

// A Result is the state of one sweep, and the content of its result file.
type Result struct {
	Dir   string    `json:"-"`               // the sweep's directory; empty if it has none
	Night string    `json:"night,omitempty"` // ID of the nightly run that the sweep belongs to, if any
	Flags Flags     `json:"flags"`
	Began time.Time `json:"began"`

	Verdict *Verdict      `json:"verdict,omitempty"` // nil if the sweep is unfinished
	Elapsed time.Duration `json:"elapsed_ns"`        // time spent running seeds

	// Stopped is why the sweep finished with seeds remaining, if it did. It wraps [ErrFindingsMax], [ErrCrashesMax],
	// [session.ErrWorker] or [session.ErrDriver], or comes from the directory.
	Stopped error `json:"-"`

	// Total covers the seeds that have finished, and Replayed holds the outcomes of the directory's replay files. In
	// both, the names of replay files are relative to Dir.
	Total
	Replayed []Finding `json:"replayed,omitempty"`

	// Written names the replay files that this sweep wrote for its seeds' failures. It may shrink or remove no other.
	Written []string `json:"written,omitempty"`

	named []spec.Checks // see Plan.Named
}

// Flags select a sweep's seeds and limits. Two Results can continue or complement each other only if they have the same
// Flags and Spec.
type Flags struct {
	Seeds       Range         `json:"seeds,omitzero"`   // the range of all shards together
	Random      bool          `json:"random,omitempty"` // ignore Seeds and start at a random seed
	For         time.Duration `json:"for_ns,omitempty"` // time limit; 0 means none
	Shard       Shard         `json:"shard,omitzero"`
	FindingsMax int           `json:"max_findings"` // see [Options]
}

// A Verdict is the conclusion of a finished sweep.
type Verdict struct {
	Status exit.Status `json:"status"`
	Reason string      `json:"reason,omitempty"` // why it did not pass, one line for each reason
}

// UnmarshalJSON parses a verdict. It rejects one without a known status, which would otherwise read as a pass.
func (v *Verdict) UnmarshalJSON(text []byte) error {
	type fields Verdict // has no UnmarshalJSON
	parsed := fields{Status: -1}
	if err := json.Unmarshal(text, &parsed); err != nil {
		return err
	}
	if parsed.Status < exit.Passed || parsed.Status > exit.Internal {
		return fmt.Errorf("the verdict has no status from 0 to %d", exit.Internal)
	}
	*v = Verdict(parsed)
	return nil
}

// randomSeedsEnd bounds the seeds of a sweep with a random start, because JSON tools round larger numbers.
const randomSeedsEnd = 1 << 53

// newResult returns the Result of a sweep that is about to begin, without its Known and Code.
func (p *Plan) newResult() *Result {
	r := &Result{Dir: p.Dir, Night: p.Night, Flags: p.Flags, Began: time.Now().UTC(), named: p.Named}
	r.Total = Total{Spec: p.Spec, First: p.Flags.Shard.Of(p.Flags.Seeds).From}
	if p.Flags.Random {
		r.First = rand.Uint64N(randomSeedsEnd / 2)
	}
	return r
}

// Passed reports whether the sweep has finished and passed.
func (r *Result) Passed() bool { return r.Verdict != nil && r.Verdict.Status == exit.Passed }

// TimeLeft returns how much longer the sweep may start new seeds, or 0 if it has no time limit. Even if the time is up,
// it allows a retry of the next batch, because an error in that batch may be why the sweep is unfinished.
func (r *Result) TimeLeft() time.Duration {
	return max(r.Flags.For-r.Elapsed, min(r.Flags.For, time.Second))
}

// Name returns the Spec's label, followed by the shard if there is one.
func (r *Result) Name() string {
	if r.Flags.Shard.Count == 0 {
		return r.Label()
	}
	return fmt.Sprintf("%s, shard %v", r.Label(), r.Flags.Shard)
}

// Range returns the seeds that the sweep runs unless it reaches a limit.
func (r *Result) Range() Range {
	if r.Flags.Random {
		return Range{From: r.First, To: randomSeedsEnd}
	}
	return r.Flags.Shard.Of(r.Flags.Seeds)
}

// Waiting returns the names of the replay files in r.Dir that r has not cleared: those that it found failing, wrote, or
// did not run.
func (r *Result) Waiting() (names []string, err error) {
	entries, err := os.ReadDir(r.Dir)
	for _, e := range entries {
		ran, failed := false, false
		for _, f := range r.Replayed {
			if f.ReplayFile == e.Name() {
				ran, failed = true, failed || f.Fails() || f.Replay == session.Unreadable
			}
		}
		if isReplayFile(e) && (failed || !ran) {
			names = append(names, e.Name())
		}
	}
	return names, err
}

var resultName = regexp.MustCompile(`^[1-9]\d{0,8}\.json$`)

// HasResults reports whether dir contains a result file.
func HasResults(dir string) bool {
	numbers, _ := ResultNumbers(dir)
	return len(numbers) > 0
}

// WasSwept reports whether a sweep has used dir, even if its result files are gone.
func WasSwept(dir string) bool { return exists(filepath.Join(dir, lockName)) }

// ResultNumbers returns the numbers of dir's result files in ascending order. The last is the latest sweep.
func ResultNumbers(dir string) (numbers []int, err error) {
	entries, err := os.ReadDir(filepath.Join(dir, resultsDir))
	for _, e := range entries {
		if resultName.MatchString(e.Name()) {
			n, _ := strconv.Atoi(strings.TrimSuffix(e.Name(), ".json"))
			numbers = append(numbers, n)
		}
	}
	slices.Sort(numbers)
	return numbers, err
}

func resultPath(dir string, number int) string {
	return filepath.Join(dir, resultsDir, fmt.Sprint(number, ".json"))
}

// ReadResult reads one of dir's result files. The directory need not be locked. Errors include the file name.
func ReadResult(dir string, number int) (*Result, error) {
	name := resultPath(dir, number)
	text, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	r := &Result{Dir: dir}
	if err := cmp.Or(json.Unmarshal(text, r), r.validate()); err != nil {
		return nil, fmt.Errorf("%s is damaged (%w); sweep into %s again", name, err, dir)
	}
	// Commit c5ba3ea0 stored an unconfirmed failure as a finding without runs.
	r.Total.Findings = slices.DeleteFunc(r.Total.Findings, func(f Finding) bool {
		if f.Runs == 0 {
			r.addUnconfirmed(f)
		}
		return f.Runs == 0
	})
	return r, nil
}

// validate returns an error if no sweep can have written r.
func (r *Result) validate() error {
	var judged uint64
	for _, runs := range r.Verdicts {
		judged += runs
	}
	switch {
	case r.Began.IsZero():
		return errors.New("no start time")
	case judged != r.Seeds:
		return fmt.Errorf("%d seeds, but verdicts for %d", r.Seeds, judged)
	}
	return nil
}

// Findings returns the failures of the given sweeps, with one entry for each ID and build, and an entry for each replay
// file that does not fail. They are in [Ranked] order. The paths of replay files include the sweep's directory.
func Findings(results ...*Result) (findings []Finding) {
	seeded := map[sim.Hash]*Sum{}
	var replayed []Finding
	for _, r := range results {
		sum := cmp.Or(seeded[r.Build], &Sum{})
		seeded[r.Build] = sum
		for _, f := range r.Total.Findings {
			sum.mergeFindings((*Finding).betterShown, r.locate(f))
		}
		for _, f := range r.Unconfirmed {
			sum.addUnconfirmed(r.locate(f))
		}
		for _, f := range r.Replayed {
			if !r.isOwn(f) {
				replayed = append(replayed, r.locate(f))
			}
		}
	}
	for _, build := range slices.Sorted(maps.Keys(seeded)) {
		findings = append(findings, seeded[build].Failures()...)
	}

	slices.SortStableFunc(replayed, CompareShown)
	for _, f := range Ranked(replayed) {
		i := slices.IndexFunc(findings, func(g Finding) bool { return g.ID == f.ID && g.Build == f.Build })
		if i < 0 || !f.Fails() {
			i, findings = len(findings), append(findings, f)
		}
		if f.Fails() {
			findings[i].addFile(&f)
		}
	}
	for i, f := range findings {
		isOtherBuild := func(r *Result) bool { return r.OnlyClient() == f.Example.OnlyClient() && r.Build != f.Build }
		if !slices.ContainsFunc(results, isOtherBuild) {
			findings[i].Build = 0
		}
	}
	return Ranked(findings)
}

// isOwn reports whether a replay outcome only repeats a failure of r's seeds, because r was continued and ran the file
// that it had written for that failure.
func (r *Result) isOwn(replayed Finding) bool {
	return slices.Contains(r.Written, replayed.ReplayFile) && hasID(r.Failures(), replayed.ID)
}

// locate returns f with its code and the path of its replay file filled in.
func (r *Result) locate(f Finding) Finding {
	f.Commit, f.Build = r.Commit, r.Build
	if f.ReplayFile != "" {
		f.ReplayFile = filepath.Join(r.Dir, f.ReplayFile)
	}
	// Do not name a missing file. The example's seed reproduces the failure without it.
	if f.Runs > 0 && !exists(f.ReplayFile) {
		f.ReplayFile, f.SeedOnly = "", false
		if !f.Shrunk {
			f.Recorded = nil
		}
	}
	return f
}

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}
