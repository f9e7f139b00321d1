package report

import (
	"encoding/xml"
	"io"
	"slices"

	"ticketing/sim"
	"ticketing/sim/sweep"
)

// junitSuite is a scenario in a JUnit file, which CI services show.
type junitSuite struct {
	Name     string      `xml:"name,attr"`
	Tests    int         `xml:"tests,attr"`
	Failures int         `xml:"failures,attr"`
	Errors   int         `xml:"errors,attr"`
	Cases    []junitCase `xml:"testcase"`
}

// junitCase is a property in a scenario.
type junitCase struct {
	Scenario string        `xml:"classname,attr"`
	Name     string        `xml:"name,attr"`
	Failure  *junitProblem `xml:"failure"` // the client violates the property
	Error    *junitProblem `xml:"error"`   // anything else that keeps the sweep from passing
}

// junitProblem says what went wrong. Many readers show the message only, and only one problem of a test case.
type junitProblem struct {
	Message string `xml:"message,attr"` // the command that repeats it
	Text    string `xml:",chardata"`
}

func (p *junitProblem) add(f *sweep.Finding) *junitProblem {
	if p == nil {
		p = &junitProblem{Message: f.Command}
	}
	p.Text += headline(f) + ":\n" + Describe(&f.Example) + f.Command + "\n\n"
	return p
}

// WriteJUnit writes junit.xml: a test case for each scenario and property, and one for the sweeps as a whole.
func (r *Report) WriteJUnit(w io.Writer) error {
	whole := junitSuite{Name: "sweep", Tests: 1, Cases: []junitCase{{Scenario: "sweep", Name: "passed"}}}
	if r.Failed != "" {
		whole.Errors, whole.Cases[0].Error = 1, &junitProblem{Message: r.Failed}
	}
	suites := []junitSuite{whole}
	for _, scenario := range r.scenarios() {
		suites = append(suites, r.junitSuite(scenario))
	}
	io.WriteString(w, xml.Header)
	text := xml.NewEncoder(w)
	text.Indent("", "\t")
	return text.Encode(struct {
		XMLName xml.Name     `xml:"testsuites"`
		Suites  []junitSuite `xml:"testsuite"`
	}{Suites: suites})
}

// scenarios are those of which worlds ran, or a case still fails.
func (r *Report) scenarios() []string {
	return slices.DeleteFunc(append(sim.Scenarios(), sim.FullClient), func(name string) bool {
		mixed := name != sim.FullClient
		ran := func(t *sweep.Total) bool { return t.Scenario == name || t.Scenario == sim.Mix && mixed }
		fails := func(f sweep.Finding) bool { return f.State.Fails() && f.Scenarios[name] > 0 }
		return name == sim.Mix || !slices.ContainsFunc(r.Totals, ran) && !slices.ContainsFunc(r.Findings, fails)
	})
}

func (r *Report) junitSuite(scenario string) junitSuite {
	s := junitSuite{Name: scenario}
	for _, p := range sim.Properties() {
		s.Cases = append(s.Cases, junitCase{Scenario: scenario, Name: p.ID})
	}
	for i := range r.Findings {
		f := &r.Findings[i]
		if !f.State.Fails() || f.Scenarios[scenario] == 0 {
			continue
		}
		at := slices.IndexFunc(s.Cases, func(c junitCase) bool { return c.Name == f.Example.Property })
		if at < 0 { // a broken assumption, or a fault of the tool
			at = len(s.Cases)
			s.Cases = append(s.Cases, junitCase{Scenario: scenario, Name: f.Example.Property})
		}
		if c := &s.Cases[at]; f.Example.Verdict == sim.Violation {
			c.Failure = c.Failure.add(f)
		} else {
			c.Error = c.Error.add(f)
		}
	}
	s.Tests = len(s.Cases)
	for _, c := range s.Cases {
		if c.Failure != nil {
			s.Failures++
		}
		if c.Error != nil {
			s.Errors++
		}
	}
	return s
}
