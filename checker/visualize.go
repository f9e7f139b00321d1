package checker

import (
	"cmp"
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"slices"
	"strings"

	"github.com/anishathalye/porcupine"

	"ticketing/model"
	"ticketing/model/history"
)

// chartOps is the maximum number of operations in a chart. The chart uses the model without reductions, whose cost is
// exponential in this number.
const chartOps = 12

//go:embed page.html
var pageText string

var pageTemplate = template.Must(template.New("page").Funcs(template.FuncMap{"seconds": model.Seconds}).
	Parse(pageText))

// page is the data of page.html.
type page struct {
	Result
	Heading       string
	Statement     string
	Contradiction []string // the operations of the witness
	Reasons       []string
	Chart         string // Porcupine's own page; empty if there are no operations
	Shown, Total  int    // number of operations in the chart, and on its key
}

// Visualize writes a self-contained HTML page for r, the result of checking h. It has the verdict, the key and the
// contradicting operations, above Porcupine's visualization of the operations that lead up to the violation. Without a
// violation it shows the last operations of one key. It returns an error if h is malformed or w fails.
func (c *Checker) Visualize(w io.Writer, h *model.History, r Result) error {
	if err := c.start(h); err != nil {
		return err
	}
	c.analysis.runLinearPass()

	p := page{
		Result:        r,
		Heading:       "The history could not be checked.",
		Contradiction: r.Evidence[:len(r.Witness)],
		Reasons:       r.Evidence[len(r.Witness):],
	}
	if i := slices.IndexFunc(Properties, func(p Property) bool { return p.ID == r.Property }); i >= 0 {
		p.Heading = Properties[i].Title
		p.Statement = Properties[i].Statement
	} else if r.Verdict == Pass {
		p.Heading = "The history is linearizable."
	}

	for key, entries := range c.search.keys() {
		if len(r.Witness) == 0 || key == h.Ops[r.Witness[0]].Key {
			p.Key = h.Keys[key]
			if err := c.analysis.drawChart(&p, entries); err != nil {
				return err
			}
			break
		}
	}
	return pageTemplate.Execute(w, p)
}

// drawChart adds Porcupine's visualization of some of a key's entries to p.
func (a *analysis) drawChart(p *page, entries []entry) error {
	a.sortBySchedule(entries)
	end := len(entries)
	for n, e := range entries {
		if slices.ContainsFunc(p.Witness, func(i int) bool { return e.op == &a.h.Ops[i] }) {
			end = min(n+2, len(entries)) // one more operation, for context
		}
	}
	start := max(0, end-chartOps)

	state := model.InitialState()
	for _, e := range entries[:start] {
		_, state = state.Step(&a.h.Header, e.op, e.outcome)
	}
	var operations []porcupine.Operation
	for _, e := range entries[start:end] {
		operations = append(operations, model.Operation(e.op, e.outcome))
	}
	setRows(operations)

	lock := model.Lock(a.h.Header)
	lock.Init = func() any { return state }
	describe := lock.DescribeOperation
	lock.DescribeOperation = func(input, output any) string {
		return history.Caller(a.h, input.(*model.Op)) + ": " + describe(input, output)
	}
	_, info := porcupine.CheckOperationsVerbose(lock, operations, 0)
	for n, i := range p.Witness {
		o := model.Operation(&a.h.Ops[i], a.h.Ops[i].Outcome)
		info.AddAnnotations([]porcupine.Annotation{{
			Tag:             fmt.Sprint("contradiction ", n+1),
			Start:           o.Call,
			End:             o.Return,
			Description:     lock.DescribeOperation(o.Input, o.Output),
			TextColor:       "#ffffff",
			BackgroundColor: "#c02607",
		}})
	}

	var chart strings.Builder
	err := porcupine.Visualize(lock, info, &chart)
	if len(p.Witness) > 0 {
		// The violation is at the right end of the chart.
		chart.WriteString("<script>onload = () => scrollTo(document.documentElement.scrollWidth, 0)</script>")
	}
	p.Chart = chart.String()
	p.Shown = len(operations)
	p.Total = len(entries)
	return err
}

// setRows puts each operation in the first free row. One row per client would not do, because a client's calls overlap.
func setRows(operations []porcupine.Operation) {
	slices.SortFunc(operations, func(a, b porcupine.Operation) int { return cmp.Compare(a.Call, b.Call) })
	var busy []int64 // when each row becomes free
	for i := range operations {
		o := &operations[i]
		o.ClientId = slices.IndexFunc(busy, func(until int64) bool { return until < o.Call })
		if o.ClientId < 0 {
			o.ClientId = len(busy)
			busy = append(busy, 0)
		}
		busy[o.ClientId] = o.Return
	}
}
