package report

import (
	"cmp"
	"encoding/xml"
	"fmt"
	"io"
	"slices"
	"strings"

	"ticketing/sim"
	"ticketing/sim/tool/session"
)

// A junitSuite is a group of test cases.
type junitSuite struct {
	Name     string      `xml:"name,attr"`
	Tests    int         `xml:"tests,attr"`
	Failures int         `xml:"failures,attr"`
	Errors   int         `xml:"errors,attr"`
	Skipped  int         `xml:"skipped,attr"`
	Time     junitTime   `xml:"time,attr"`
	Cases    []junitCase `xml:"testcase"`
	Output   string      `xml:"system-out,omitempty"`
}

// A junitCase holds the result of one finding, step or rule.
type junitCase struct {
	Suite   string        `xml:"classname,attr"`
	Name    string        `xml:"name,attr"`
	Time    junitTime     `xml:"time,attr"`
	Failure *junitProblem `xml:"failure"` // violations by the client
	Error   *junitProblem `xml:"error"`   // findings with any other verdict
	Skipped *junitProblem `xml:"skipped"` // why the test case was skipped
	Output  string        `xml:"system-out,omitempty"`
}

// A junitTime is a duration in seconds. It is 0 for findings and rules, whose time belongs to the sweep. The attribute
// is optional, but some viewers show "NaN" without it.
type junitTime float64

// MarshalText formats t to the millisecond, without an exponent.
func (t junitTime) MarshalText() ([]byte, error) { return fmt.Appendf(nil, "%.3f", t), nil }

// A junitProblem explains why a test case did not pass.
type junitProblem struct {
	Message string `xml:"message,attr"`
	Text    string `xml:",chardata"`
}

// problemOf returns a problem whose message is the reproduction command, if there is one. Some viewers show only the
// message, and GitLab shows only the text, so the text starts with the message.
func problemOf(message, text string) *junitProblem {
	return &junitProblem{Message: message, Text: strings.Trim(message+"\n\n"+text, "\n")}
}

// WriteJUnit writes the report as JUnit XML. A suite named "sweep" holds the overall verdict, the summary text and
// the total time of all shards. The other suites contain a test case for each finding, each CI step and each rule.
func (r *Report) WriteJUnit(w io.Writer) error {
	overall := junitSuite{Name: "sweep"}
	verdict := overall.testCase("verdict")
	if len(r.Reasons) > 0 {
		verdict.Error = problemOf(strings.Join(r.Reasons, "; "), "")
		overall.Errors = 1
	}
	for _, t := range r.Totals {
		overall.Output += t.Name + ":\n" + rowsText(totalRows(&t.Total, t.ClientName()))
		for _, shard := range t.Shards {
			verdict.Time += junitTime(shard.Elapsed.Seconds())
		}
	}
	overall.Time = verdict.Time

	suites := []junitSuite{overall, r.findingsSuite()}
	if len(r.Steps) > 0 {
		suites = append(suites, stepsSuite(r.Steps))
	}
	for _, t := range r.Totals {
		suites = append(suites, scorecardSuite(t.Name, &t.Total, r.Findings))
	}

	if _, err := io.WriteString(w, xml.Header); err != nil {
		return err
	}
	enc := xml.NewEncoder(w)
	enc.Indent("", "\t")
	return enc.Encode(struct {
		XMLName xml.Name     `xml:"testsuites"`
		Suites  []junitSuite `xml:"testsuite"`
	}{Suites: suites})
}

// findingsSuite returns a suite with one test case per failure ID. A case passes if its finding no longer reproduces,
// and is skipped if its replay file is unreadable.
func (r *Report) findingsSuite() junitSuite {
	s := junitSuite{Name: "findings"}
	for i, f := range r.Findings {
		text := headline(&f) + ":\n" + details(&f)
		if r.bisection != nil && r.bisection.finding == i {
			text += r.BisectText()
		}
		problem := problemOf(cmp.Or(f.Command, headline(&f)), text)
		switch c := s.testCase(f.ID + " of " + f.Example.ClientName() + onBuild(&f)); {
		case f.Replay == session.Unreadable && c.Skipped == nil:
			c.Skipped = problem
			s.Skipped++
		case !f.Fails():
			c.Output += text
		case f.Example.Verdict == sim.Violation:
			c.Failure = problem
			s.Failures++
		default:
			c.Error = problem
			s.Errors++
		}
	}
	return s
}

// testCase returns the named test case, adding it if necessary.
func (s *junitSuite) testCase(name string) *junitCase {
	i := slices.IndexFunc(s.Cases, func(c junitCase) bool { return c.Name == name })
	if i < 0 {
		i = len(s.Cases)
		s.Cases = append(s.Cases, junitCase{Suite: s.Name, Name: name})
		s.Tests++
	}
	return &s.Cases[i]
}
