package report

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// StepFile is the name of the file that holds a CI step's exit status. Any directory containing this file is treated as
// a [Step]. The file is empty until the step finishes, and then contains a decimal number or the word "skipped".
const StepFile = "exit-status"

// Special values of Step.Status for steps that have no exit status.
const (
	Unfinished = -1 // the step never started or was killed
	Skipped    = -2 // a prerequisite is missing on this machine
)

// tailBytes limits how much of a failed step's stdout and stderr a report shows. It applies to each stream separately.
const tailBytes = 8 << 10

// A Step is the outcome of one step of a CI job, such as running the model checker or the unit tests. It is stored as a
// directory containing a [StepFile]. The other files are optional: "night" contains the nightly run ID, "began" the
// run's start time in RFC 3339 format, "seconds" the step's duration, and "stdout" and "stderr" the step's output.
// "failed-nights" contains a line "STATUS ID" for each nightly run in which the step has failed with status 1 or 4.
type Step struct {
	Name   string `json:"name"`             // the name of the directory
	Status int    `json:"status"`           // the exit status, Unfinished or Skipped
	Output string `json:"output,omitempty"` // last 8 KiB each of stdout and stderr; empty if Status is 0

	origin
	seconds int    // 0 if unknown
	earlier []Step // the step's failures in other nightly runs, without their output
}

// ReadStep reads the step in dir. It returns an error if a file is unreadable or the [StepFile] is missing.
func ReadStep(dir string) (Step, error) {
	s := Step{Name: filepath.Base(dir), dir: dir}
	status, err := readTail(filepath.Join(dir, StepFile))
	if err != nil {
		return s, err
	}
	// optional treats a missing file as empty, and keeps the first other error in readErr.
	var readErr error
	optional := func(name string) string {
		text, err := readTail(filepath.Join(dir, name))
		if !errors.Is(err, os.ErrNotExist) {
			readErr = cmp.Or(readErr, err)
		}
		return text
	}
	s.night = strings.TrimSpace(optional("night"))
	// Ignore malformed times, because they never affect a verdict.
	s.began, _ = time.Parse(time.RFC3339, strings.TrimSpace(optional("began")))
	s.seconds, _ = strconv.Atoi(strings.TrimSpace(optional("seconds")))

	if status = strings.TrimSpace(status); status == "skipped" {
		s.Status = Skipped
	} else if s.Status, err = strconv.Atoi(status); err != nil {
		s.Status = Unfinished
	}
	failures, err := os.ReadFile(filepath.Join(dir, "failed-nights"))
	if !errors.Is(err, os.ErrNotExist) {
		readErr = cmp.Or(readErr, err)
	}
	for line := range strings.Lines(string(failures)) {
		failed := Step{Name: s.Name, dir: dir}
		if _, err := fmt.Sscan(line, &failed.Status, &failed.night); err != nil {
			continue
		}
		if failed.night == s.night { // The script may have been killed before it wrote the StepFile.
			s.Status = failed.Status
		} else {
			s.earlier = append(s.earlier, failed)
		}
	}
	if s.Status != 0 {
		s.Output = optional("stdout") + optional("stderr")
	}
	return s, readErr
}

func readTail(name string) (string, error) {
	f, err := os.Open(name)
	if err != nil {
		return "", err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return "", err
	}
	tail, err := io.ReadAll(io.NewSectionReader(f, max(0, info.Size()-tailBytes), tailBytes))
	return strings.ToValidUTF8(string(tail), ""), err
}

// String returns the outcome in one line, such as "step explore failed with status 1".
func (s Step) String() string {
	switch s.Status {
	case 0:
		return "step " + s.Name + " passed"
	case Skipped:
		return "step " + s.Name + " was skipped"
	case Unfinished:
		return "step " + s.Name + " did not finish"
	}
	return fmt.Sprintf("step %s failed with status %d", s.Name, s.Status)
}

func stepsMarkdown(steps []Step) string {
	var b strings.Builder
	for _, s := range steps {
		if title := escapeMarkdown(s.String()); s.Output == "" {
			fmt.Fprintf(&b, "\n- %s\n", title)
		} else {
			fmt.Fprintf(&b, "\n<details><summary>%s</summary>\n\n%s</details>\n", title, codeBlock(s.Output))
		}
	}
	return b.String()
}

func stepsSuite(steps []Step) junitSuite {
	suite := junitSuite{Name: "steps"}
	for _, s := range steps {
		problem := problemOf(s.String(), s.Output)
		c := suite.testCase(s.Name)
		c.Time += junitTime(s.seconds)
		suite.Time += junitTime(s.seconds)
		switch {
		case s.Status == Skipped:
			c.Skipped = problem
			suite.Skipped++
		case s.Status != 0 && c.Failure == nil:
			c.Failure = problem
			suite.Failures++
		}
	}
	return suite
}
