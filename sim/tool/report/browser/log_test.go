package browser

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/session"
)

// chatty is a client that logs a line with markup in every step.
type chatty struct {
	adapter.Client
	lines int
}

func (c *chatty) TakeLog() []string {
	c.lines++
	return []string{fmt.Sprintf("<b>line</b> %d", c.lines)}
}

// The page opens with the last lines before the failure, and has all of them among all events.
func TestLog(t *testing.T) {
	a := *faulty
	a.New = func() adapter.Client { return &chatty{Client: faulty.New()} }
	s := session.New(&a)
	var res sim.Result
	seedtest.Find(t, 1000, "fails after 100 steps", func(seed uint64) bool {
		res, _ = s.Run(seed, sim.Config{Scenario: "swarm", Ops: 40, Clients: 1, FailFast: true})
		return res.Verdict == sim.Violation && res.Steps >= 100
	})

	p := open(t, render(t, explain(t, s, replay.OfSeed(&res))), 1440, 900, "light")
	const countLinesJS = `document.querySelectorAll('li.log').length`
	p.requireReadable()
	p.screenshot("log")
	require.Equal(t, 20, eval[int](p, countLinesJS))
	require.Contains(t, eval[string](p, `document.querySelector('li.log').innerText`), "client 0 logs: <b>line</b>")
	p.click("everything")
	require.Greater(t, eval[int](p, countLinesJS), 20)
}
