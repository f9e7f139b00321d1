package sweep

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"hash/fnv"
	"io"
	"os"
	"path/filepath"
	"slices"

	"ticketing/sim"
)

// Plan is what a sweep was asked to run.
type Plan struct {
	Build    sim.Hash `json:"build"`
	Scenario string   `json:"scenario"`
	Seeds    Range    `json:"seeds"`
	Shard    Shard    `json:"shard,omitzero"`
	Timed    bool     `json:"timed,omitempty"` // the sweep may end before it has run all seeds

	// Program is ProgramHash. A bug that few worlds show changes it, but not the fingerprint.
	Program sim.Hash `json:"program,omitzero"`
}

// build is a program that swept. Programs with the same fingerprint can differ.
type build struct{ fingerprint, program sim.Hash }

func (b build) String() string { return fmt.Sprintf("%v of program %v", b.fingerprint, b.program) }

func (p *Plan) build() build { return build{p.Build, p.Program} }

// ProgramHash returns the checksum of the executable file of this process.
func ProgramHash() (sim.Hash, error) {
	name, err := os.Executable()
	if err != nil {
		return 0, err
	}
	program, err := os.ReadFile(name)
	return sim.Hash(crc32.Checksum(program, castagnoli)), err
}

// Total is the sum of all stored chunks of one scenario on one build. Chunk.First is the lowest seed.
type Total struct {
	Chunk
	Repeated Ranges  `json:"repeated,omitempty"` // seeds with a second result. The first one counts
	Missing  Ranges  `json:"missing,omitempty"`  // seeds that a sweep without time limit has not run
	Absent   []Shard `json:"absent,omitempty"`   // shards that no sweep was asked to run, if that leaves seeds missing

	build build
	done  Ranges // the seeds in the sum
	plans []Plan
}

// Results is what directories hold.
type Results struct {
	totals   []*Total
	runs     []*run
	build    build              // of the last plan
	progress func(bytes uint64) // is called while they are read; may be nil
	bytes    uint64             // that were read
	began    int64              // Unix time of the last plan
	current  *run               // of the last plan
}

// entry is a line in a ChunkFile. It has a plan, a chunk or a case. What follows a plan belongs to its sweep.
type entry struct {
	Began int64 `json:"began,omitempty"` // Unix time of the plan
	Plan  *Plan `json:"plan,omitempty"`

	Ranges Ranges     `json:"ranges,omitempty"` // the seeds of a chunk that is the sum of several
	Chunk  *Chunk     `json:"chunk,omitempty"`
	Case   *triedCase `json:"case,omitempty"`
}

// triedCase says what became of a case that an earlier sweep recorded.
type triedCase struct {
	Kind  string      `json:"kind"` // of the failure
	State ReplayState `json:"state"`
}

// A line of a ChunkFile begins with the checksum of what follows: {"crc32c":"01234567","chunk":{...}}.
const (
	lineStart = `{"crc32c":"%08x",`
	startSize = len(`{"crc32c":"01234567",`)
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// encode makes a line.
func (e entry) encode() ([]byte, error) {
	text, err := json.Marshal(e)
	if err != nil {
		return nil, err
	}
	rest := append(text[1:], '\n')
	return append(fmt.Appendf(nil, lineStart, crc32.Checksum(rest, castagnoli)), rest...), nil
}

// decodeEntry reads a line. It returns false for one that is cut off or changed.
func decodeEntry(line []byte) (e entry, ok bool) {
	if len(line) <= startSize {
		return e, false
	}
	want := fmt.Appendf(nil, lineStart, crc32.Checksum(line[startSize:], castagnoli))
	return e, bytes.Equal(want, line[:startSize]) && json.Unmarshal(line, &e) == nil
}

// ReadResults reads the results in directories. Each must have been written last by the same build. progress is called
// now and then with the number of bytes that were read; it may be nil.
func ReadResults(dirs []string, progress func(bytes uint64)) (*Results, error) {
	r, first := &Results{progress: progress}, ""
	for _, dir := range dirs {
		before := r.build
		if _, err := r.read(dir); err != nil {
			return nil, err
		}
		if first == "" && r.build != (build{}) {
			first, before = dir, r.build
		}
		if r.build != before {
			return nil, fmt.Errorf("different builds: %v in %s, %v in %s", before, first, r.build, dir)
		}
	}
	return r, nil
}

// read adds the results in a directory. It returns the size of the file without a last line that is torn.
func (r *Results) read(dir string) (size int64, err error) {
	name := filepath.Join(dir, ChunkFile)
	f, err := os.Open(name)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	r.began, r.current = 0, nil
	return readEntries(io.NewSectionReader(f, 0, info.Size()), name, func(line []byte, e entry) {
		if r.bytes += uint64(len(line)); r.progress != nil {
			r.progress(r.bytes)
		}
		r.add(dir, e)
	})
}

// readEntries calls a function with each line of a ChunkFile. It returns the size of the lines without a last one that
// is torn.
func readEntries(f io.Reader, name string, each func(line []byte, e entry)) (size int64, err error) {
	lines := bufio.NewReaderSize(f, 1<<16)
	for number := 1; ; number++ {
		line, err := lines.ReadBytes('\n')
		if err != nil && !errors.Is(err, io.EOF) {
			return 0, err
		}
		e, ok := decodeEntry(line)
		if !ok {
			if _, err := lines.Peek(1); errors.Is(err, io.EOF) {
				return size, nil // the process died while it wrote this line
			}
			return 0, fmt.Errorf("%s: line %d is damaged. Delete it: its seeds run again", name, number)
		}
		size += int64(len(line))
		each(line, e)
	}
}

func (r *Results) add(dir string, e entry) {
	switch {
	case e.Plan != nil:
		r.addPlan(e)
	case e.Chunk != nil:
		r.addChunk(dir, e.Chunk, e.ranges())
	case e.Case != nil && r.current != nil:
		cases := r.current.cases
		cases[e.Case.Kind] = mostTelling(cases[e.Case.Kind], e.Case.State)
	}
}

func (r *Results) addPlan(e entry) {
	r.build, r.began = e.Plan.build(), e.Began
	r.current = r.run(r.build, e.Plan.Scenario)
	if t := r.Total(e.Plan); !slices.Contains(t.plans, *e.Plan) {
		t.plans = append(t.plans, *e.Plan)
	}
}

// addChunk adds a chunk. One that is the sum of several counts as a whole or not at all.
func (r *Results) addChunk(dir string, c *Chunk, ranges Ranges) {
	t, x := r.totalOf(c), r.run(r.build, c.Scenario)
	if slices.ContainsFunc(ranges, func(x Range) bool { return t.done.Gap(x) != x }) {
		t.Repeated.addAll(ranges)
		return
	}
	t.done.addAll(ranges)
	x.seeds.addAll(ranges)
	t.First = t.done[0].From
	sum := c.Sum
	sum.Findings = slices.Clone(sum.Findings)
	for i := range sum.Findings {
		f := &sum.Findings[i]
		f.ReplayFile = caseFile(dir, f)
		x.worlds[f.Signature] += f.Runs
	}
	t.Add(&sum)
}

// run returns the run of the last plan. If a line of the file was deleted, that may be a plan of something else.
func (r *Results) run(b build, scenario string) *run {
	for _, x := range slices.Backward(r.runs) {
		if x.build == b && x.scenario == scenario && x.began == r.began {
			return x
		}
	}
	x := &run{build: b, scenario: scenario, began: r.began,
		worlds: map[string]uint64{}, cases: map[string]ReplayState{}}
	r.runs = append(r.runs, x)
	return x
}

// caseFile is the file of the case for a finding. Findings of one kind have the same name in every directory.
func caseFile(dir string, f *Finding) string {
	kind := fnv.New32a()
	io.WriteString(kind, f.Signature)
	return filepath.Join(dir, fmt.Sprintf("%s-%08x.replay", f.Example.Property, kind.Sum32()))
}

// Total returns the sum of the chunks of a scenario on the build of a plan.
func (r *Results) Total(p *Plan) *Total {
	for _, t := range r.totals {
		if t.build == p.build() && t.Scenario == p.Scenario {
			return t
		}
	}
	t := &Total{Chunk: Chunk{Build: p.Build, Scenario: p.Scenario}, build: p.build()}
	r.totals = append(r.totals, t)
	return t
}

// totalOf is the Total that a chunk of the last plan belongs to.
func (r *Results) totalOf(c *Chunk) *Total {
	return r.Total(&Plan{Build: c.Build, Scenario: c.Scenario, Program: r.build.program})
}

// seen is the seeds of a scenario that any build has run.
func (r *Results) seen(scenario string) (seeds Ranges) {
	for _, t := range r.totals {
		if t.Scenario == scenario {
			seeds.addAll(t.done)
		}
	}
	return seeds
}

// Totals returns a total for each scenario that the last build ran, sorted by scenario.
func (r *Results) Totals() (totals []*Total) {
	for _, t := range r.totals {
		if t.build == r.build {
			t.findMissing()
			for i := range t.Findings {
				if _, err := os.Stat(t.Findings[i].ReplayFile); err != nil {
					t.Findings[i].ReplayFile = ""
				}
			}
			totals = append(totals, t)
		}
	}
	slices.SortFunc(totals, func(a, b *Total) int { return cmp.Compare(a.Scenario, b.Scenario) })
	return totals
}

func (t *Total) findMissing() {
	t.Missing, t.Absent = nil, nil
	present := map[Shard]bool{}
	for _, p := range t.plans {
		present[p.Shard] = true
	}
	for _, p := range t.plans {
		complete := !p.Timed
		for rest := p.Seeds; !p.Timed && rest.From < rest.To; {
			gap := t.done.Gap(rest)
			t.Missing.Add(gap)
			complete = complete && gap.From == gap.To
			rest.From = gap.To
		}
		for i := uint64(1); !complete && i <= p.Shard.Count; i++ {
			if s := (Shard{i, p.Shard.Count}); !present[s] {
				present[s] = true
				t.Absent = append(t.Absent, s)
			}
		}
	}
}
