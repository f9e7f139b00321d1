package replay

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strconv"
	"strings"

	"ticketing/model/textfile"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/property"
	"ticketing/sim/tool/display"
	"ticketing/sim/tool/output"
)

// format is large enough for [choice.MaxDraws] draws.
var format = textfile.Format{BytesMax: 64 << 20, NeedsNewline: true}

// Load reads and parses the named replay file. Errors include the file name.
func Load(name string) (*File, error) {
	r, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer r.Close()

	f, err := read(r)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return f, nil
}

// Save writes f to the named file; see [output.Write].
func (f *File) Save(name string) error { return output.WriteBytes(name, f.Text()) }

// Parse parses the text of a replay file. Syntax errors include the line number.
func Parse(text []byte) (*File, error) { return read(bytes.NewReader(text)) }

func read(in io.Reader) (*File, error) {
	var f File
	var comment strings.Builder
	var draws choice.Parser
	var seedErr error
	inHeader, last := true, 0
	err := format.Read(in, func(line string, number int) (err error) {
		last = number
		switch body, isComment := strings.CutPrefix(line, "#"); {
		case isComment && inHeader:
			comment.WriteString(strings.TrimPrefix(body, " ") + "\n")
		case isComment:
		case !inHeader:
			err = draws.Add(line)
		case line == "draws":
			inHeader = false
		default:
			err = f.parseField(line)
		}
		if errors.Is(err, errSeed) {
			seedErr = fmt.Errorf("line %d: %.40q: %w", number, line, err)
		} else if err != nil {
			return fmt.Errorf("%.40q: %w", line, err)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if inHeader {
		return nil, fmt.Errorf("line %d: truncated: no draws", last+1)
	}
	f.Comment, f.Draws = comment.String(), draws.Draws

	// A malformed seed is an error only in a seed-only file. A file with draws does not need its seed to replay.
	if f.Seeded && seedErr != nil {
		return nil, seedErr
	}
	if _, ok := scenario.Find(f.Scenario); !ok {
		return nil, fmt.Errorf("unknown scenario %.40q", f.Scenario)
	}
	if f.Verdict == 0 {
		return nil, errors.New("no verdict")
	}
	// Reject unknown property names. A replay looks for violations of the named property, so a misspelled name could
	// make an existing bug look fixed. Custom Go clients are exempt, since they can define their own properties.
	if _, exists := property.Find(f.Property); !exists && f.Verdict == sim.Violation && f.Client == "" {
		return nil, fmt.Errorf("unknown property %.40q", f.Property)
	}
	return &f, nil
}

func (f *File) parseField(line string) (err error) {
	name, value, _ := strings.Cut(line, " ")
	switch name {
	case "seed":
		err = f.parseSeed(value)
	case "shrunk-from": // Do not look up the original scenario, which may since have been removed.
		original, seed, _ := strings.Cut(value, " ")
		f.ShrunkFrom = trace.Slug(original)
		err = f.parseSeed(seed)
	case "build":
		_ = f.Build.UnmarshalText([]byte(value)) // Ignore a malformed build, because the replay does not depend on it.
	case "verdict":
		err = f.parseVerdict(value)
	case "step":
		f.Step, err = strconv.ParseInt(value, 10, 64)
	case "seeded":
		f.Seeded = true
	case "known": // Older files store a list of known violations, which no longer applies.
	case "preemption":
		err = f.parsePreemption(value)
	default:
		err = f.Set(name, value)
	}

	if e, ok := errors.AsType[*strconv.NumError](err); ok {
		return e.Err // A NumError quotes the whole input, which may be huge.
	}
	return err
}

var errSeed = errors.New("the seed is not a number below 2^64")

func (f *File) parseSeed(value string) error {
	seed, err := strconv.ParseUint(value, 10, 64)
	if err != nil {
		return errSeed
	}
	f.Seed = seed
	return nil
}

// parseVerdict parses the value of the verdict line. It rejects control characters, which could reach a terminal.
func (f *File) parseVerdict(value string) error {
	verdict, id, _ := strings.Cut(value, " ")
	f.Property, f.Symptom, _ = strings.Cut(id, trace.IDSeparator)
	if strings.Trim(id, "abcdefghijklmnopqrstuvwxyz0123456789-.:") != "" || f.Property == "" && id != "" {
		return errors.New("invalid ID")
	}
	return f.Verdict.UnmarshalText([]byte(verdict))
}

// preemptionLine matches the value of a "preemption" line. Its groups capture the Preemption fields in order.
var preemptionLine = regexp.MustCompile(`^(\d{1,9}) (sync|other) ([[:graph:]]+) in ([[:graph:]]+) (\d{1,9}) (\d{1,9})$`)

func (f *File) parsePreemption(value string) error {
	m := preemptionLine.FindStringSubmatch(value)
	if m == nil {
		return errors.New(`not "preemption NUMBER sync|other FUNCTION in CALLER PASSED PASSED"`)
	}
	p := Preemption{Sync: m[2] == "sync", Function: m[3], Caller: m[4]}
	p.Number, _ = strconv.Atoi(m[1]) // Already validated by preemptionLine.
	p.Passed, _ = strconv.Atoi(m[5])
	p.PassedAnyCaller, _ = strconv.Atoi(m[6])
	if n := len(f.Preemptions); n > 0 && p.Number <= f.Preemptions[n-1].Number {
		return errors.New("preemption numbers must be increasing")
	}
	f.Preemptions = append(f.Preemptions, p)
	return nil
}

// Text returns f in the format that [Parse] reads.
func (f *File) Text() []byte {
	var b bytes.Buffer
	for line := range strings.Lines(display.Inert(f.Comment)) {
		fmt.Fprintln(&b, strings.TrimRight("# "+line, " \n"))
	}

	for _, s := range f.Settings() {
		fmt.Fprintf(&b, "%s %s\n", s.Name, s.Value)
	}
	if f.ShrunkFrom != "" {
		fmt.Fprintf(&b, "shrunk-from %s %d\n", f.ShrunkFrom, f.Seed)
	} else if f.Seeded || !scenario.IsScope(f.Scenario) {
		fmt.Fprintf(&b, "seed %d\n", f.Seed)
	}
	if f.Build != 0 {
		fmt.Fprintf(&b, "build %v\n", f.Build)
	}

	fmt.Fprintln(&b, strings.TrimSpace(fmt.Sprint("verdict ", f.Verdict, " ", f.ID())))
	if f.Step != 0 {
		fmt.Fprintf(&b, "step %d\n", f.Step)
	}
	if f.Seeded {
		b.WriteString("seeded\n")
	}
	for _, p := range f.Preemptions {
		counts := "other"
		if p.Sync {
			counts = "sync"
		}
		fmt.Fprintf(&b, "preemption %d %s %s in %s %d %d\n",
			p.Number, counts, p.Function, p.Caller, p.Passed, p.PassedAnyCaller)
	}

	b.WriteString("draws\n")
	return choice.AppendText(b.Bytes(), f.Draws)
}
