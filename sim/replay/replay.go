// Package replay holds recorded worlds. Each is a text file that a person reads and a test replays.
//
// A case begins with prose, then has a line for each field, and ends with the answers that the world was given:
//
//	# Two grants arrive in one read. The request of the first was cancelled.
//	# The second must still be reported.
//	scenario swarm
//	seed 4711
//	build 0123456789abcdef
//	verdict violation match: client _ reports released
//	step 42
//	shrunk
//	picks
//	scenario.nodes 0/4
//	…
//
// The seed says where the case came from. A replay uses the picks alone, which may have been shrunk.
// If the world asks other questions than the picks answer, the case has diverged.
package replay

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/google/renameio/v2/maybe"

	"ticketing/sim"
	"ticketing/sim/choice"
	"ticketing/sim/internal/scenario"
)

// MaxSize is the size of the largest file that is read as a case, in bytes.
const MaxSize = 16 << 20

// File is a recorded world and its verdict.
type File struct {
	Comment  string // without '#'
	Scenario string
	Seed     uint64
	Build    sim.Hash // sim.Fingerprint of the build that recorded it; 0: unknown
	Verdict  sim.Verdict
	Property string // that was violated
	Symptom  string // sim.Result.Fact; empty: not recorded
	Step     int64  // in which the violation showed; 0: none did
	Shrunk   bool   // a search for a shorter run has ended
	Draws    []choice.Draw
}

// Runner runs worlds. *sim.Runner is one.
type Runner interface {
	Run(seed uint64, c sim.Config) (sim.Result, error)
}

// Record runs a world and makes a case of it. The seed answers the world's questions, unless c has another source.
func Record(r Runner, seed uint64, c sim.Config) (*File, sim.Result, error) {
	if c.Source == nil {
		answers := &choice.Seeded{}
		answers.Reset(seed)
		c.Source = answers
	}
	picks := choice.Recorder{Source: c.Source}
	c.Source = &picks
	res, err := r.Run(seed, c)
	if err != nil {
		return nil, res, err
	}
	recorded := &File{Scenario: res.Scenario, Seed: seed, Draws: picks.Draws,
		Verdict: res.Verdict, Property: res.Property, Symptom: res.Symptom}
	if res.Verdict != sim.Pass {
		recorded.Step = res.Step
	}
	return recorded, res, nil
}

// Replay runs the case and records what ran. diverged is the place where the picks stop
// answering the world's questions.
// What runs then is a world like it (see choice.Replay): it may show that a failure is still there, but not that it
// is gone.
func (c *File) Replay(r Runner, config sim.Config) (again *File, res sim.Result, diverged error) {
	var picks choice.Replay
	picks.Reset(c.Draws)
	config.Scenario, config.Source = c.Scenario, &picks
	again, res, err := Record(r, c.Seed, config)
	if err != nil {
		return nil, res, err
	}
	again.Comment, again.Build = c.Comment, c.Build
	if d := picks.Divergence(); d != nil {
		return again, res, d
	}
	if n := picks.Left(); n > 0 {
		return again, res, fmt.Errorf("the run ends with %d of %d picks left", n, len(c.Draws))
	}
	return again, res, nil
}

// Expects reports whether a result has the verdict of the case, for the same reason.
func (c *File) Expects(res sim.Result) bool {
	return res.Verdict == c.Verdict && res.Property == c.Property && (c.Symptom == "" || res.Symptom == c.Symptom)
}

// Load reads a case from a file.
func Load(name string) (*File, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, MaxSize+1))
	if err != nil {
		return nil, err
	}
	c, err := Parse(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return c, nil
}

// Parse reads a case. Its errors name the line.
func Parse(text []byte) (*File, error) {
	if len(text) > MaxSize {
		return nil, fmt.Errorf("more than %d bytes", MaxSize)
	}
	if !bytes.HasSuffix(text, []byte("\n")) {
		return nil, errors.New("cut off: the last line has no end")
	}
	c := &File{}
	rest, prose := text, strings.Builder{}
	for number := 1; ; number++ {
		line, after, ended := bytes.Cut(rest, []byte("\n"))
		rest = after
		if string(line) == "picks" {
			break
		}
		if !ended {
			return nil, fmt.Errorf("line %d: cut off: there are no picks", number)
		}
		if comment, ok := bytes.CutPrefix(line, []byte("#")); ok {
			prose.Write(bytes.TrimPrefix(comment, []byte(" ")))
			prose.WriteByte('\n')
			continue
		}
		if err := c.parseField(string(line)); err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}
	}
	c.Comment = prose.String()
	if _, ok := scenario.Find(c.Scenario); !ok && c.Scenario != sim.FullClient {
		return nil, fmt.Errorf("there is no scenario %.40q", c.Scenario)
	}
	if c.Verdict == 0 {
		return nil, errors.New("there is no verdict")
	}
	// Empty lines in place of the header, so that errors name the lines of the file.
	header := bytes.Count(text[:len(text)-len(rest)], []byte("\n"))
	var err error
	c.Draws, err = choice.ParseText(append(bytes.Repeat([]byte("\n"), header), rest...))
	return c, err
}

func (c *File) parseField(line string) (err error) {
	name, value, _ := strings.Cut(line, " ")
	switch name {
	case "scenario":
		c.Scenario = value
	case "seed":
		c.Seed, err = strconv.ParseUint(value, 10, 64)
	case "build":
		err = c.Build.UnmarshalText([]byte(value))
	case "verdict":
		err = c.parseVerdict(value)
	case "step":
		c.Step, err = strconv.ParseInt(value, 10, 64)
	case "shrunk":
		c.Shrunk = true
	default:
		err = errors.New("not a line of a case")
	}
	if number := (*strconv.NumError)(nil); errors.As(err, &number) {
		err = number.Err // without the text, which may be long
	}
	if err != nil {
		return fmt.Errorf("%.40q: %w", line, err)
	}
	return nil
}

// parseVerdict reads the text of sim.Result.Kind.
func (c *File) parseVerdict(kind string) error {
	verdict, reason, _ := strings.Cut(kind, " ")
	c.Property, c.Symptom, _ = strings.Cut(reason, ": ")
	switch {
	case strings.Trim(c.Property, "abcdefghijklmnopqrstuvwxyz0123456789-") != "", c.Property == "" && c.Symptom != "":
		return errors.New("not the name of a property")
	case strings.ContainsFunc(c.Symptom, func(r rune) bool { return !unicode.IsPrint(r) }):
		return errors.New("not plain text")
	}
	return c.Verdict.UnmarshalText([]byte(verdict))
}

// lineEnd stands for the end of a line in a case that is written as one line.
const lineEnd = "; "

// Line is the case as one line, without its prose: short enough for a command line, if the case was shrunk.
func (c *File) Line() string {
	short := *c
	short.Comment, short.Build = "", 0
	if strings.Contains(c.Symptom, lineEnd) {
		short.Symptom = "" // a replay needs it only to tell failures of one property apart
	}
	calm := func(p choice.Draw) bool { return p.Value == 0 && strings.HasPrefix(p.Name, choice.ScenarioPrefix) }
	short.Draws = slices.DeleteFunc(slices.Clone(c.Draws), calm) // a replay adds them
	return strings.ReplaceAll(strings.TrimSuffix(string(short.Text()), "\n"), "\n", lineEnd)
}

// IsLine reports whether a text looks like the output of Line.
func IsLine(text string) bool { return strings.Contains(text, lineEnd+"picks") }

// ParseLine reads the output of Line.
func ParseLine(line string) (*File, error) {
	return Parse([]byte(strings.ReplaceAll(line, lineEnd, "\n") + "\n"))
}

// Text is the case as a file.
func (c *File) Text() []byte {
	var b bytes.Buffer
	for line := range strings.Lines(c.Comment) {
		fmt.Fprintf(&b, "# %s\n", strings.TrimRight(line, "\n"))
	}
	fmt.Fprintf(&b, "scenario %s\nseed %d\n", c.Scenario, c.Seed)
	if c.Build != 0 {
		fmt.Fprintf(&b, "build %v\n", c.Build)
	}
	kind := strings.TrimSpace(c.Verdict.String() + " " + c.Property)
	if c.Symptom != "" {
		kind += ": " + c.Symptom
	}
	fmt.Fprintf(&b, "verdict %s\n", kind)
	if c.Step != 0 {
		fmt.Fprintf(&b, "step %d\n", c.Step)
	}
	if c.Shrunk {
		b.WriteString("shrunk\n")
	}
	b.WriteString("picks\n")
	return choice.AppendText(b.Bytes(), c.Draws)
}

// Save replaces the named file, atomically except on Windows.
func (c *File) Save(name string) error { return maybe.WriteFile(name, c.Text(), 0o666) }
