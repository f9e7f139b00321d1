package browser

import (
	"bytes"
	"context"
	"fmt"
	"testing"

	"github.com/chromedp/cdproto/target"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/sim"
	"ticketing/sim/replay"
	"ticketing/sim/report"
	"ticketing/sim/report/timeline"
	"ticketing/sim/sweep"
)

// wrong is a client with a bug: where it cannot know an outcome, it says that nothing was sent.
type wrong struct{ demux.Core }

func (w *wrong) Step(now demux.Time, in *demux.Input) []demux.Effect {
	effects := w.Core.Step(now, in)
	for i := range effects {
		if effects[i].Outcome == demux.Indeterminate {
			effects[i].Outcome, effects[i].Cause = demux.NotSent, demux.CauseDeadline
		}
	}
	return effects
}

func (w *wrong) CopyFrom(from demux.Core) { w.Core.CopyFrom(from.(*wrong).Core) }

func newRunner() *sim.Runner {
	return sim.NewRunnerOf(func(o demux.Options) (demux.Core, error) {
		core, err := demux.New(o)
		return &wrong{core}, err
	})
}

// failure is a failing run of a scenario, and the shortest that fails alike.
func failure(t testing.TB, scenario string) *report.Run {
	s := sweep.NewSession(newRunner)
	for seed := range uint64(1000) {
		c, res, err := replay.Record(s, seed, sim.Config{Scenario: scenario})
		require.NoError(t, err)
		if res.Verdict != sim.Violation || res.Steps < 100 {
			continue
		}
		short, _, err := s.Shrink(context.Background(), c)
		require.NoError(t, err)
		r := report.Explain(s, short, c)
		for i, command := range []string{"ticketsim run 1 --shrink", "ticketsim run 1"} {
			r.Stories[i].Run.Command = command
		}
		r.Stories[len(r.Stories)-1].Odds = s.FindCause(context.Background(), c)
		return r
	}
	t.Fatal("no seed fails")
	return nil
}

func render(t testing.TB, r *report.Run) []byte {
	var b bytes.Buffer
	require.NoError(t, r.Write(&b))
	return b.Bytes()
}

// lines is the number of events that are shown.
const lines = `document.querySelectorAll('li.line').length`

func TestRun(t *testing.T) {
	text := render(t, failure(t, "byzantine"))
	for _, scheme := range []string{"light", "dark"} {
		for _, width := range []int64{1440, 1024, 390} {
			name := fmt.Sprintf("run-%s-%d", scheme, width)
			t.Run(name, func(t *testing.T) {
				p := open(t, text, width, 900, scheme)
				p.requireReadable()
				require.Equal(t, 2, eval[int](p, `document.querySelectorAll('li.fact').length`))
				p.shoot(name + "-short")
				p.click("the run as it was")
				p.requireReadable()
				p.shoot(name + "-whole")
			})
		}
	}
}

func TestFilterStepAndLink(t *testing.T) {
	r := failure(t, "swarm")
	p := open(t, render(t, r), 1440, 900, "light")
	p.click("the run as it was")
	require.Contains(t, eval[string](p, `document.querySelector('.strip').textContent`), "0.000 s")
	led := eval[int](p, lines)
	require.Less(t, led, 100)
	p.click("client 0")
	require.Greater(t, eval[int](p, lines), led)
	p.click("lock a")
	require.NotZero(t, eval[int](p, lines))
	p.click("everything")
	all := eval[int](p, lines)
	require.Greater(t, all, 100)

	p.press(kb.ArrowUp, kb.ArrowUp, kb.ArrowDown)
	at := eval[string](p, `document.activeElement.id`)
	require.Regexp(t, `^whole-\d+$`, at)
	_, err := chromedp.Run(p, chromedp.Poll[bool](fmt.Sprintf(`location.hash === '#%s'`, at)))
	require.NoError(t, err, "the address names the current event")

	p.click("what led to it")
	require.Equal(t, led, eval[int](p, lines))
	folds := `document.querySelectorAll('.fold').length`
	require.NotZero(t, eval[int](p, folds))
	eval[bool](p, `document.querySelector('.fold button').click() ?? true`)
	require.Greater(t, eval[int](p, lines), led, "a fold shows its events")

	// A link to an event that is folded, in the other run.
	eval[bool](p, `location.hash = '#short-1', true`)
	_, err = chromedp.Run(p, chromedp.Poll[bool](`document.activeElement.id === 'short-1'`))
	require.NoError(t, err)
}

// TestHistory opens the page that Porcupine draws. It is a part of the page, and loads nothing either.
func TestHistory(t *testing.T) {
	s := sweep.NewSession(sim.NewRunner)
	c, _, err := replay.Record(s, 0, sim.Config{Scenario: "calm"})
	require.NoError(t, err)
	p := open(t, render(t, report.Explain(s, c)), 1440, 900, "light")
	opened := chromedp.WaitNewTarget(p, func(*target.Info) bool { return true })
	p.click("the history")
	ctx, end := chromedp.NewContext(p, chromedp.WithTargetID(<-opened))
	defer end()
	_, err = chromedp.Run(ctx, chromedp.Poll[bool](`document.body.textContent.includes('granted #')`))
	require.NoError(t, err)
}

// TestFactsThatLookAlike: lines leave out details of a request. If two facts differ in nothing else, they have them.
func TestFactsThatLookAlike(t *testing.T) {
	s := sweep.NewSession(sim.NewRunner)
	c, _, err := replay.Record(s, 0, sim.Config{Scenario: "calm"})
	require.NoError(t, err)
	r := report.Explain(s, c)
	r.Stories[0].Facts = []timeline.Fact{
		{Text: `the client did: client 0 writes "acquire a, owner c0a-1, wait 7 ms"`, Event: 1},
		{Text: `the protocol asks for: client 0 writes "acquire a, owner c0a-1, wait 8 ms"`},
	}
	p := open(t, render(t, r), 1440, 900, "light")
	require.Regexp(t, `wait 7.ms.*wait 8.ms`, eval[string](p, `document.querySelector('.facts').textContent`))
}

// TestFactsAlone: if no event shows a fact, the page has neither a diagram nor marks for events.
func TestFactsAlone(t *testing.T) {
	r := failure(t, "byzantine")
	for _, s := range r.Stories {
		s.Facts = []timeline.Fact{{Text: "the client does not refuse no key"}}
	}
	p := open(t, render(t, r), 1440, 900, "light")
	require.Contains(t, eval[string](p, `document.body.innerText`), "The client does not refuse no key")
	require.Zero(t, eval[int](p, `document.querySelector('main').offsetHeight`))
	require.Zero(t, eval[int](p, `document.querySelectorAll('.facts .badge').length`))
}

// TestKeyboardAlone goes to the other run and through its events without a mouse.
func TestKeyboardAlone(t *testing.T) {
	p := open(t, render(t, failure(t, "swarm")), 1440, 900, "light")
	for range 20 {
		p.press(kb.Tab)
		if eval[bool](p, `document.activeElement.textContent.startsWith('the run as it was')`) {
			break
		}
	}
	p.press(kb.Enter)
	require.True(t, eval[bool](p, `document.activeElement.id.startsWith('whole-')`))
	before := eval[string](p, `document.activeElement.id`)
	p.press(kb.ArrowLeft)
	require.NotEqual(t, before, eval[string](p, `document.activeElement.id`), "the left key goes to the cause")
	require.NotEqual(t, "none", eval[string](p, `getComputedStyle(document.activeElement).outlineStyle`))
}

func TestHostileStringsStayText(t *testing.T) {
	r := failure(t, "byzantine")
	const hostile = `</script><script>document.title=1</script><img src=x onerror="document.title=1">"'&amp;`
	for _, s := range r.Stories {
		s.Run.Title, s.Run.Command, s.Run.RuleText, s.Run.Seed = hostile, hostile, hostile, hostile
		s.Run.Legend = append(s.Run.Legend, timeline.Name{Name: hostile, Whole: hostile + "2"})
		for i := range s.Events {
			s.Events[i].Text += hostile
		}
		for i := range s.Messages {
			s.Messages[i].Label += hostile
		}
		for i := range s.Facts {
			s.Facts[i].Text += hostile
		}
	}
	r.History, r.States = hostile, map[int64]string{r.Stories[0].Run.Step: hostile}
	p := open(t, render(t, r), 390, 900, "light")
	require.Equal(t, hostile, eval[string](p, `document.querySelector('h1').textContent`))
	p.click("the run as it was")
	require.Equal(t, "seed "+hostile+": "+hostile, eval[string](p, `document.title`))
	require.Zero(t, eval[int](p, `document.querySelectorAll('img').length`))
}
