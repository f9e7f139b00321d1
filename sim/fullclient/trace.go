package fullclient

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"ticketing/client/demux"
	"ticketing/model"
	"ticketing/model/history"
	"ticketing/sim/fullclient/world"
	"ticketing/sim/internal/reference"
)

type line struct {
	at   model.Stamp
	text string
}

// WriteStory writes what happened in a world: what callers saw, what the service committed, and the faults. With steps
// it has every step of the clients, too.
func WriteStory(out io.Writer, r *world.Report, steps bool) {
	var all []line
	for _, e := range r.Events {
		all = append(all, line{e.At, e.Text})
	}
	for _, c := range r.Commits {
		what := "grants"
		if c.Released {
			what = "releases"
		}
		all = append(all, line{c.At, fmt.Sprintf("the service %s %s, token %d", what, c.Key, c.Token)})
	}
	for i := range r.History.Ops {
		all = append(all, line{r.History.Ops[i].Return, "caller: " + history.Describe(&r.History, i)})
	}
	for i := range r.Clients {
		if steps {
			all = append(all, stepLines(i, &r.Clients[i])...)
		}
	}
	slices.SortFunc(all, func(a, b line) int { return int(a.at.Seq - b.at.Seq) })
	for _, l := range all {
		fmt.Fprintf(out, "%.6f s: %s\n", time.Duration(l.at.At).Seconds(), l.text)
	}
}

// stepLines describes each step of a client: its input, and what the core asked for.
func stepLines(i int, c *world.Client) (all []line) {
	core, err := demux.New(c.Core)
	if err != nil {
		panic(err)
	}
	for k := range c.Steps {
		s := &c.Steps[k]
		text := fmt.Sprintf("client %d: %s", i, reference.FormatInput(&s.Input))
		for _, e := range core.Step(s.Now, &s.Input) {
			text += "\n    " + reference.FormatEffect(e, c.Core.Addrs)
		}
		all = append(all, line{s.At, text})
	}
	return all
}

// place is where a goroutine was, in the text of a crash.
var place = regexp.MustCompile(`\t(ticketing/client/\S+)`)

// crashFacts are the first line of the text of a crash, and the first place in the client that it names.
func crashFacts(text string) []string {
	first, _, _ := strings.Cut(text, "\n")
	facts := []string{first}
	if at := place.FindStringSubmatch(text); at != nil {
		facts = append(facts, "at "+at[1])
	}
	return facts
}
