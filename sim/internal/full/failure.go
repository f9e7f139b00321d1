package main

import (
	"fmt"
	"strconv"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/wasm/guest"
)

// newFailure returns a violation of property. problem becomes part of the failure ID, so only details may vary with
// the seed.
func newFailure(property, problem string, details ...any) *trace.Failure {
	notes := []string{problem}
	for _, d := range details {
		notes = append(notes, fmt.Sprintf("%+v", d))
	}
	return &trace.Failure{Property: property, Site: strconv.Quote(problem), Notes: notes}
}

// fail reports a violation that concerns no particular call; see newFailure.
func fail(env *guest.Env, property, problem string, details ...any) {
	env.Fail(newFailure(property, problem, details...))
}

// A call is a call to the client's API. An acquire and the releases of its grant share one.
type call struct {
	*process
	subject trace.Subject
}

// closing is the subject of a failure in any call to Close.
var closing = trace.Subject{Op: trace.CloseOp}

// failAbout reports that a call broke a promise of the API's documentation; see newFailure.
func failAbout(env *guest.Env, subject trace.Subject, problem string, details ...any) {
	f := newFailure(adapter.PropertyReports, problem, details...)
	f.About = &subject
	env.Fail(f)
}

func (c *call) fail(problem string, details ...any) { failAbout(c.env, c.subject, problem, details...) }
