package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"ticketing/sim/tool/display"
	"ticketing/sim/tool/exit"
	"ticketing/sim/tool/sweep"
)

// An origin tells where and when a sweep or step ran.
type origin struct {
	dir, night string
	began      time.Time
}

// Read builds a report from the latest result file in each of the given sweep directories, and from the given steps.
// The caller sets Reasons. Read returns an error if a latest result file is unreadable.
//
// If night is not empty, only the sweeps and steps of that nightly run count. Otherwise all of them do. A night
// only gets worse, so its failed sweeps and steps count even if later ones have replaced them.
func Read(dirs []string, steps []Step, night string) (*Report, error) {
	r := &Report{Night: night}
	isOtherNight := func(id string) bool { return night != "" && id != night }

	var counted, failed, history []*sweep.Result
	var origins []origin
	for _, dir := range dirs {
		numbers, err := sweep.ResultNumbers(dir)
		if err != nil {
			return nil, err
		}
		for i, n := range numbers {
			result, err := sweep.ReadResult(dir, n)
			isLatest := i == len(numbers)-1
			switch {
			case err != nil && isLatest:
				return nil, err
			case err != nil: // An earlier sweep's unreadable file names no night, and no later sweep can repair it.
				continue
			case isLatest && !isOtherNight(result.Night):
				counted = append(counted, result)
			case !isLatest && result.FailsNight():
				failed = append(failed, result)
			default:
				history = append(history, result)
			}
			if !isLatest {
				continue
			}
			origins = append(origins, origin{dir, result.Night, result.Began})
			if isOtherNight(result.Night) {
				if err := r.addWaiting(result); err != nil {
					return nil, err
				}
			}
		}
	}
	for _, s := range steps {
		origins = append(origins, s.origin)
		if !isOtherNight(s.night) {
			r.Steps = append(r.Steps, s)
		}
	}

	covered := map[string]bool{night: true}
	for _, o := range origins {
		covered[o.night] = !isOtherNight(o.night)
	}
	for _, result := range failed {
		if covered[result.Night] {
			counted = append(counted, result)
			origins = append(origins, origin{result.Dir, result.Night, result.Began})
		} else {
			history = append(history, result)
		}
	}
	for _, s := range steps {
		for _, earlier := range s.earlier {
			if covered[earlier.night] {
				r.Steps = append(r.Steps, earlier)
				origins = append(origins, earlier.origin)
			}
		}
	}

	r.setNight(origins)
	r.addTotals(counted)
	r.Findings = Findings(counted...)
	r.bisection = findBisection(r.Findings, counted, history)
	for _, result := range history {
		r.addHistory(result)
	}
	slices.SortStableFunc(r.History, func(a, b Night) int { return b.Began.Compare(a.Began) })
	return r, nil
}

// Waiting describes a directory of another night, whose replay files no sweep has seen pass.
type Waiting struct {
	Dir     string
	Files   []string // see [sweep.Result.Waiting]
	Command string   // runs the directory's replay files
}

// addWaiting adds the directory of s to r.Waiting, if it holds findings.
func (r *Report) addWaiting(s *sweep.Result) error {
	files, err := s.Waiting()
	if files != nil {
		r.Waiting = append(r.Waiting, Waiting{s.Dir, files, ReplayCommand(s.Dir, s.Spec, KnownFlag(s.Known)...)})
	}
	return err
}

// setNight fills in the fields that describe the report's nightly run, given the origins of all sweeps and steps.
func (r *Report) setNight(origins []origin) {
	requested := r.Night != ""
	byTime := slices.SortedStableFunc(slices.Values(origins), func(a, b origin) int { return a.began.Compare(b.began) })
	if !requested && len(origins) > 0 {
		// Use the latest nightly run ID. If there are several IDs, the report is incomplete whichever we pick, so the
		// choice affects only the error message.
		r.Night = byTime[len(byTime)-1].night
	}
	for _, o := range byTime {
		if !slices.ContainsFunc(origins, func(p origin) bool { return p.dir == o.dir && p.night == r.Night }) {
			r.OtherNights = append(r.OtherNights, o.dir)
		} else if o.night == r.Night && r.Began.IsZero() {
			r.Began = o.began.UTC()
		}
	}
	slices.Sort(r.OtherNights)
	r.OtherNights = slices.Compact(r.OtherNights)
	r.Mixed = !requested && r.OtherNights != nil
}

// A Total adds up the shards of a sweep. Shards with different code or known lists get separate Totals, and so does a
// shard that ran twice.
type Total struct {
	sweep.Total
	Name    string          `json:"-"`                        // the Spec's label, made unique within the report
	Shards  []*sweep.Result `json:"-"`                        // just one if the sweep was not sharded
	Missing []sweep.Shard   `json:"missing_shards,omitempty"` // shards without a result in this nightly run
}

// areShards reports whether a and b are shards that belong together.
func areShards(a, b *sweep.Result) bool {
	flags := a.Flags
	flags.Shard.Number = b.Flags.Shard.Number
	return flags.Shard.Count > 0 && flags == b.Flags && a.Spec == b.Spec && a.Night == b.Night
}

// takes reports whether s is one of the shards that t adds up, and not yet among them.
func (t *Total) takes(s *sweep.Result) bool {
	isSameShard := func(other *sweep.Result) bool { return other.Flags.Shard == s.Flags.Shard }
	return areShards(t.Shards[0], s) && t.Code == s.Code && t.Known == s.Known &&
		!slices.ContainsFunc(t.Shards, isSameShard)
}

// addTotals adds up the results that count.
func (r *Report) addTotals(results []*sweep.Result) {
	for _, s := range results {
		i := slices.IndexFunc(r.Totals, func(t *Total) bool { return t.takes(s) })
		if i < 0 {
			i = len(r.Totals)
			r.Totals = append(r.Totals, &Total{Total: s.Total})
			r.Totals[i].Sum = sweep.Sum{}
		}
		t := r.Totals[i]
		t.Shards = append(t.Shards, s)
		t.First = min(t.First, s.First)
		t.Add(&s.Sum)
	}

	for _, t := range r.Totals {
		t.Name = t.Label()
		if slices.ContainsFunc(r.Totals, func(other *Total) bool { return other != t && other.Spec == t.Spec }) {
			t.Name += " in " + t.Shards[0].Dir
		}
		if t.Shards[0].Night == r.Night {
			t.Missing = missingShards(t.Shards[0], results)
		}
	}
	slices.SortStableFunc(r.Totals, func(a, b *Total) int {
		return cmp.Or(cmp.Compare(b.Failed(), a.Failed()), cmp.Compare(a.Name, b.Name))
	})
}

// missingShards returns the shards that belong with s but are not among the results.
func missingShards(s *sweep.Result, results []*sweep.Result) (missing []sweep.Shard) {
	present := map[uint64]bool{}
	for _, other := range results {
		if areShards(s, other) {
			present[other.Flags.Shard.Number] = true
		}
	}
	for number := range s.Flags.Shard.Count {
		if !present[number] {
			missing = append(missing, sweep.Shard{Number: number, Count: s.Flags.Shard.Count})
		}
	}
	return missing
}

// A Night summarizes the sweeps of an earlier nightly run. A sweep without a nightly run ID is a Night of its own.
type Night struct {
	ID       string    `json:"night,omitempty"`
	Began    time.Time `json:"began"`
	Commits  []string  `json:"commits,omitempty"`
	Seeds    uint64    `json:"seeds"`
	Findings []string  `json:"findings,omitempty"` // IDs of the failures and of the violations that were not accepted
	Passed   bool      `json:"sweeps_passed"`      // every sweep passed; ignores CI steps and missing shards
}

// addHistory adds a sweep that does not count to r.History.
func (r *Report) addHistory(s *sweep.Result) {
	i := slices.IndexFunc(r.History, func(n Night) bool { return n.ID != "" && n.ID == s.Night })
	if i < 0 {
		i = len(r.History)
		r.History = append(r.History, Night{ID: s.Night, Began: s.Began, Passed: true})
	}
	n := &r.History[i]
	if s.Began.Before(n.Began) {
		n.Began = s.Began
	}
	n.Seeds += s.Seeds
	n.Passed = n.Passed && s.Passed()

	n.Commits = addOnce(n.Commits, s.Commit)
	for _, f := range sweep.Findings(s) {
		if isFailure(f) {
			n.Findings = addOnce(n.Findings, f.ID)
		}
	}
	for _, id := range s.ViolationIDs() {
		if s.TooFrequent(id) {
			n.Findings = addOnce(n.Findings, id)
		}
	}
}

// addOnce appends item to list, unless it is empty or already there.
func addOnce(list []string, item string) []string {
	if item == "" || slices.Contains(list, item) {
		return list
	}
	return append(list, item)
}

const dateLayout = "2006-01-02 15:04"

// NightText returns a note that gives the date of the report's nightly run, so that readers can recognize a stale
// report. It also names the directories that do not count.
func (r *Report) NightText() (text string) {
	switch began := r.Began.Format(dateLayout); {
	case r.Began.IsZero():
	case r.Mixed:
		text = fmt.Sprintf("This report mixes several nights. The latest began on %s UTC.", began)
	case r.Night == "":
		text = fmt.Sprintf("This report covers the results since %s UTC.", began)
	default:
		text = fmt.Sprintf("This report covers nightly run %s, which began on %s UTC.", r.Night, began)
	}
	if status, _ := exit.Of(r.Check(nil)); r.Night != "" && (status == exit.Violation || status == exit.Internal) {
		text += " A night that has failed stays failed; to start over, use another night ID."
	}
	if r.OtherNights != nil && !r.Mixed {
		text += " Not counted, because they belong to other nights: " + strings.Join(r.OtherNights, ", ") + "."
	}
	return strings.TrimSpace(text)
}

// A table is a list of rows, of which the first holds the headings. It is nil if there is nothing to show.
type table [][]string

// directoryTable lists the starting seed and the code of every sweep that counts.
func (r *Report) directoryTable() table {
	if len(r.Totals) == 0 {
		return nil
	}
	rows := table{{"directory", "sweep", "first seed", "seeds", "failed", "code"}}
	for _, t := range r.Totals {
		for _, s := range t.Shards {
			rows = append(rows, []string{
				s.Dir, s.Name(), fmt.Sprint(s.First), display.FormatNumber(s.Seeds),
				display.FormatNumber(s.Failed() - s.Unknown()), s.Version(),
			})
		}
	}
	return rows
}

// Limits that keep the table of earlier nights short.
const (
	historyRowsMax     = 14
	historyFindingsMax = 2
)

// historyTable lists the most recent entries of r.History.
func (r *Report) historyTable() table {
	if len(r.History) == 0 {
		return nil
	}
	rows := table{{"date (UTC)", "commit", "seeds", "findings"}}
	for _, n := range r.History[:min(len(r.History), historyRowsMax)] {
		findings := display.List(n.Findings, historyFindingsMax)
		if findings == "" && !n.Passed {
			findings = "none, but did not pass"
		}
		rows = append(rows, []string{
			n.Began.Format(dateLayout), cmp.Or(strings.Join(n.Commits, ", "), "unknown"),
			display.FormatNumber(n.Seeds), cmp.Or(findings, "none"),
		})
	}
	return rows
}

// TablesText lists the report's directories and its earlier nights.
func (r *Report) TablesText() string {
	text := r.directoryTable().text("%s: %s from seed %s, seeds %s, failed %s, %s")
	if history := r.historyTable(); history != nil {
		text += "Earlier nights:\n" + history.text("%s: commit %s, seeds %s, findings: %s")
	}
	return text
}

// text formats the cells of each row as a wrapped line, because columns would be too wide for a terminal.
func (t table) text(format string) (text string) {
	for i := 1; i < len(t); i++ {
		var cells []any
		for _, cell := range t[i] {
			cells = append(cells, cell)
		}
		text += display.Wrap("  "+fmt.Sprintf(format, cells...), 6)
	}
	return text
}

func (t table) markdown() string {
	var b strings.Builder
	for i, row := range t {
		for _, cell := range row {
			fmt.Fprintf(&b, "| %s ", escapeMarkdown(cell))
		}
		b.WriteString("|\n")
		if i == 0 {
			b.WriteString(strings.Repeat("|---", len(row)) + "|\n")
		}
	}
	return b.String()
}
