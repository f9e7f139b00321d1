package sweep

import (
	"path/filepath"
	"slices"
	"time"
)

// This file decides whether the directories of a report describe the latest night, and all of it.

// An attempt is a sweep into a directory. Its plan is zero if the sweep ended before it had logged one.
type attempt struct {
	dir      string
	plan     Plan
	began    time.Time
	complete bool      // it is a timed sweep, and has run to its end; see [Store.MarkComplete]
	ended    time.Time // if it is complete
}

// Began returns when the latest sweep began, by the clock of its machine. It is zero if there is no sweep.
func (r *Results) Began() (latest time.Time) {
	for _, a := range r.attempts {
		if a.began.After(latest) {
			latest = a.began
		}
	}
	return latest
}

// Unfinished returns the sorted directories whose results are incomplete although no total lists their seeds as
// missing. Either the log has no plan, or a timed sweep of the latest build has stopped early, is still running or ran
// no seed. A later sweep with the same plan makes up for such a sweep, and so do results for all of its seeds.
func (r *Results) Unfinished() (dirs []string) {
	for i, a := range r.attempts {
		switch {
		case a.plan == Plan{}:
			dirs = append(dirs, a.dir)
		case r.later != nil || a.plan.Build != r.current.Build: // Nobody is going to finish an earlier build.
		case a.plan.Timed && !r.isCompleted(i) && len(r.Total(&a.plan).notRun(&a.plan)) > 0:
			dirs = append(dirs, a.dir)
		}
	}
	return slices.Compact(dirs) // ReadResults has read the directories in sorted order.
}

// isCompleted reports whether the attempt with the index i, or a later one with the same plan, has run to its end.
func (r *Results) isCompleted(i int) bool {
	a := &r.attempts[i]
	for j, other := range r.attempts {
		isLater := other.began.After(a.began)
		if other.dir == a.dir { // The order of a log is right even if the clock has been set back.
			isLater = j >= i
		}
		if isLater && other.complete && other.plan.resumes(&a.plan) {
			return true
		}
	}
	return false
}

// Lagging returns the sorted directories that need another sweep, because later sweeps have left them behind:
//
//   - one of an earlier build, if it has a failure, or a Spec or a shard that the latest build has not run;
//   - one of a timed shard that has missed a night in which another shard has run.
func (r *Results) Lagging() (dirs []string) {
	for i, a := range r.attempts {
		isLastOfDir := i+1 == len(r.attempts) || r.attempts[i+1].dir != a.dir
		switch {
		case !isLastOfDir || a.plan == Plan{}:
		case r.later == nil && r.hasMissedNight(&a.plan):
			dirs = append(dirs, a.dir)
		case r.later != nil && (r.hasFailureIn(a.dir) || !r.later.hasStarted(&a.plan)):
			dirs = append(dirs, a.dir)
		}
	}
	return dirs
}

// hasFailureIn reports whether a finding that fails has its replay file in dir.
func (r *Results) hasFailureIn(dir string) bool {
	return slices.ContainsFunc(r.Findings(), func(f Finding) bool {
		return f.Fails() && f.ReplayFile != "" && filepath.Dir(f.ReplayFile) == filepath.Clean(dir)
	})
}

// hasStarted reports whether r has a total for the Spec of p, in which the shard of p is not absent.
func (r *Results) hasStarted(p *Plan) bool {
	return slices.ContainsFunc(r.Totals(), func(t *Total) bool {
		return ignoreKnown(t.Spec) == ignoreKnown(p.Spec) && !slices.Contains(t.Absent, p.Shard)
	})
}

// hasMissedNight reports whether another shard of the same sweep has run in a later night than the shard of p. Without
// this test, a shard whose machine does not start would pass with the results of the night before.
func (r *Results) hasMissedNight(p *Plan) bool {
	own := r.completeSweeps(*p)
	other := *p
	for other.Shard.Number = range p.Shard.Count {
		if isNightBehind(own, r.completeSweeps(other)) {
			return true
		}
	}
	return false
}

// completeSweeps returns the timed sweeps with the plan p that have run to their ends, oldest first.
func (r *Results) completeSweeps(p Plan) []attempt {
	sweeps := slices.DeleteFunc(slices.Clone(r.attempts), func(a attempt) bool {
		return !a.complete || !a.plan.resumes(&p)
	})
	slices.SortStableFunc(sweeps, func(a, b attempt) int { return a.began.Compare(b.began) })
	return sweeps
}

const (
	nightMax   = 20 * time.Hour // the longest time between the starts of two shards in one night
	turnGapMax = time.Hour      // the longest pause between two shards that take turns in one night
)

// isNightBehind reports whether the latest sweep of one shard belongs with the last but one of another, or with an even
// earlier one. It takes the complete sweeps of both. A log does not name its nights, so it returns false if it cannot
// tell.
func isNightBehind(own, other []attempt) bool {
	if len(own) == 0 || len(other) < 2 {
		return false
	}
	last, previous, latest := own[len(own)-1], other[len(other)-2], other[len(other)-1]
	switch {
	case !last.ended.Before(latest.began): // It has run during the other's latest sweep, or after that.
		return false
	case last.began.Before(previous.ended): // It has run during the other's previous sweep, or before that.
		return true
	case latest.began.Sub(last.began) > nightMax:
		return true
	}

	// It has run between the two, as shards do that take turns on one machine. That was either the first turn of the
	// latest night, or the last turn of the night before. Only the latter has all of these signs.
	followsTheOther := other[0].began.Before(own[0].began) && last.began.Sub(previous.ended) < turnGapMax
	return followsTheOther && len(own) < len(other)
}
