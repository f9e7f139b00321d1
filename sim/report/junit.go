package report

import (
	"encoding/xml"
	"io"
	"slices"

	"ticketing/checker"
	"ticketing/checker/invariant"
	"ticketing/sim"
	"ticketing/sim/property"
	"ticketing/sim/spec"
	"ticketing/sim/sweep"
)

// A junitSuite holds the results of one scenario.
type junitSuite struct {
	Name     string      `xml:"name,attr"`
	Tests    int         `xml:"tests,attr"`
	Failures int         `xml:"failures,attr"`
	Errors   int         `xml:"errors,attr"`
	Skipped  int         `xml:"skipped,attr"`
	Cases    []junitCase `xml:"testcase"`
	Output   string      `xml:"system-out,omitempty"`
}

// A junitCase holds the result of one property in one scenario.
type junitCase struct {
	Scenario string        `xml:"classname,attr"`
	Name     string        `xml:"name,attr"`
	Failure  *junitProblem `xml:"failure"` // violations by the client
	Error    *junitProblem `xml:"error"`   // findings with any other verdict
	Skipped  *junitProblem `xml:"skipped"` // why the sweep says nothing about an invariant
	Output   string        `xml:"system-out,omitempty"`
}

// A junitProblem holds all failures or all errors of a test case, because many viewers show only the first element.
// Some show only its message, so the message is the command that reproduces the first finding.
type junitProblem struct {
	Message string `xml:"message,attr"`
	Text    string `xml:",chardata"`
}

// WriteJUnit writes the report as JUnit XML, with a test suite per scenario and a test case per property. An
// additional suite, "sweep", holds the overall verdict and, as its output, what was tested. The scorecard of each sweep
// is a suite too.
func (r *Report) WriteJUnit(w io.Writer) error {
	overall := junitSuite{Name: "sweep"}
	passed := overall.testCase("passed")
	if r.Failed != "" {
		passed.Error = &junitProblem{Message: r.Failed}
		overall.Errors = 1
	}
	for _, t := range r.Totals {
		overall.Output += t.Label() + ":\n" + SummaryText(t.Spec, &t.Summary) + rowsText(knownRows(&t.Chunk))
	}

	suites := []junitSuite{overall}
	if len(r.Steps) > 0 {
		suites = append(suites, stepsSuite(r.Steps))
	}
	for _, t := range r.Totals {
		suites = append(suites, scorecardSuite(&t.Chunk))
	}
	for scenario := range sim.Scenarios {
		ran := slices.ContainsFunc(r.Totals, func(t *sweep.Total) bool {
			return t.Scenario == scenario || t.Scenario == spec.Mix
		})
		// A scenario that did not run can still fail through the replay file of an earlier night.
		if s := r.junitSuite(scenario); scenario != spec.Mix && (ran || s.Failures+s.Errors > 0) {
			suites = append(suites, s)
		}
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

func (r *Report) junitSuite(scenario string) junitSuite {
	s := junitSuite{Name: scenario}
	for _, p := range property.All() {
		if r.shownByFindings(p.ID) {
			s.testCase(p.ID)
		}
	}

	var symptoms []sweep.Finding
	for _, f := range r.Findings {
		symptoms = append(symptoms, f.Symptoms()...)
	}
	for _, f := range symptoms {
		if !f.State.Fails() || f.Scenarios[scenario] == 0 {
			continue
		}
		if c := s.testCase(f.Example.Property); f.Example.Verdict == sim.Violation {
			c.Failure = c.Failure.add(&f, &s.Failures)
		} else {
			c.Error = c.Error.add(&f, &s.Errors)
		}
	}
	return s
}

// shownByFindings reports whether a property may be listed as passed if no finding names it. That is not so for one
// that was not checked or is known to be violated, or for an invariant, which the scorecard covers.
func (r *Report) shownByFindings(id string) bool {
	var needs spec.Checks
	switch {
	case invariant.SetOf(id) != 0:
		return false
	case slices.ContainsFunc(r.Totals, func(t *sweep.Total) bool { return onlyKnown(&t.Chunk, id) }):
		return false
	case slices.ContainsFunc(checker.Properties, func(p checker.Property) bool { return p.ID == id }):
		needs = spec.CheckLinearizability
	}
	return slices.ContainsFunc(r.Totals, func(t *sweep.Total) bool { return t.Checks.Has(needs) })
}

// testCase returns the named test case, adding it if necessary.
func (s *junitSuite) testCase(name string) *junitCase {
	i := slices.IndexFunc(s.Cases, func(c junitCase) bool { return c.Name == name })
	if i < 0 {
		i = len(s.Cases)
		s.Cases = append(s.Cases, junitCase{Scenario: s.Name, Name: name})
		s.Tests++
	}
	return &s.Cases[i]
}

// add appends a finding to p and returns p. If p is nil, add creates it and increments count.
func (p *junitProblem) add(f *sweep.Finding, count *int) *junitProblem {
	if p == nil {
		p = &junitProblem{Message: f.Command}
		*count++
	}
	p.Text += headline(f) + ":\n" + Describe(&f.Example) + f.Command + "\n\n"
	return p
}
