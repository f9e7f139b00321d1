package browser

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/chromedp/cdproto/target"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter/core"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/report"
	"ticketing/sim/tool/report/timeline"
	"ticketing/sim/tool/session"
)

// buggy is a client that reports NotSent instead of Indeterminate.
type buggy struct{ demux.Core }

func (b *buggy) Step(now demux.Time, in *demux.Input) []demux.Effect {
	effects := b.Core.Step(now, in)
	for i := range effects {
		if effects[i].Outcome == demux.Indeterminate {
			effects[i].Outcome = demux.NotSent
			effects[i].Cause = demux.CauseDeadline
		}
	}
	return effects
}

func (b *buggy) CopyFrom(from demux.Core) { b.Core.CopyFrom(from.(*buggy).Core) }

var faulty = core.New(func(o demux.Options) (demux.Core, error) {
	core, err := demux.New(o)
	return &buggy{core}, err
})

// failure returns the page of a run that violates ends-sent. The run is long enough to have filters.
func failure(t testing.TB, scenario string) *timeline.Timeline {
	s := session.New(faulty)
	r := explain(t, s, failingRun(t, s, scenario).File)
	r.Run.Command = "ticketsim run 1"
	return r
}

// shrunkFailure is like failure, but returns the page of the shrunk run.
func shrunkFailure(t testing.TB, scenario string) *timeline.Timeline {
	s := session.New(faulty)
	short, err := s.Investigate(t.Context(), session.Request{Seen: new(failingRun(t, s, scenario)), Shrink: 1})
	require.NoError(t, err)
	r := explain(t, s, short.File)
	r.Run.Command = "ticketsim run 1 --shrink"
	return r
}

func failingRun(t testing.TB, s *session.Session, scenario string) (run replay.Recording) {
	config := sim.Config{Scenario: scenario, Clients: 2, Keys: 2, Ops: 40}
	seedtest.Find(t, 10_000, "violates ends-sent between steps 150 and 300", func(seed uint64) bool {
		recorded, res, err := replay.Record(s, seed, config)
		require.NoError(t, err)
		run = replay.Recording{File: recorded, Result: res}
		return res.Property == "ends-sent" && 150 <= res.Step && res.Step <= 300
	})
	return run
}

func render(t testing.TB, r *timeline.Timeline) []byte {
	var b bytes.Buffer
	require.NoError(t, report.WriteRun(&b, r))
	return b.Bytes()
}

// countEventsJS is a script that counts the visible events.
const countEventsJS = `document.querySelectorAll('li.line').length`

// labelsOnLanes is a script that lists the labels of the diagram that cover a lane. It leaves out the texts that are
// written along a band or on a badge.
const labelsOnLanes = `[...document.querySelectorAll('.diagram :is(.message, .dials) text')].filter(text => {
	const {left, right} = text.getBoundingClientRect();
	return [...document.querySelectorAll('.diagram .lane')].map(lane => lane.getBoundingClientRect().left)
		.some(x => left < x && x < right);
}).map(text => text.textContent)`

// overlapping is a script that lists the texts that overlap each other, among the elements that a selector matches.
const overlapping = `(() => {
	const boxes = [...document.querySelectorAll('%s')]
		.map(e => ({text: e.textContent, box: e.getBoundingClientRect()}))
		.filter(({text}) => text);
	const overlap = (a, b) => a.left < b.right && b.left < a.right && a.top + 4 < b.bottom && b.top + 4 < a.bottom;
	return boxes.filter(a => boxes.some(b => a !== b && overlap(a.box, b.box))).map(({text}) => text);
})()`

// Long tokens and connection IDs are shortened, and messages have their labels between the clients and the nodes.
func TestLabelsCoverNoLane(t *testing.T) {
	s := session.New(nil)
	var r *timeline.Timeline
	seedtest.Find(t, 1000, "makes client 2 read a reply", func(seed uint64) (reads bool) {
		file, _, err := replay.Record(s, seed, sim.Config{
			Scenario: "byzantine", Clients: 3, Ops: 12,
			Event: func(e *trace.Event) { reads = reads || e.Kind == trace.ReplyRead && e.Client == 2 },
		})
		require.NoError(t, err)
		r = explain(t, s, file)
		return reads
	})
	for i := range r.Connections {
		r.Connections[i].Number = fmt.Sprint(9007199254741033 + i)
	}
	for i := range r.Messages {
		r.Messages[i].Brief = "not-found key999 #9007199254741033"
	}

	for _, view := range []string{"client 2", "everything"} {
		p := open(t, render(t, r), 1440, 900, "light")
		p.click(view)
		p.screenshot("labels-" + view)
		require.NotZero(t, eval[int](p, `document.querySelectorAll('.message text').length`))
		require.Empty(t, eval[[]string](p, labelsOnLanes))
		require.Empty(t, eval[[]string](p, fmt.Sprintf(overlapping, ".head")))
	}
}

func TestLongNamesOfLanesStayApart(t *testing.T) {
	s := session.New(nil)
	var r *timeline.Timeline
	seedtest.Find(t, 100, "uses the twelfth caller", func(seed uint64) bool {
		file, _, err := replay.Record(s, seed, sim.Config{Scenario: "calm", Callers: 12, Ops: 48})
		require.NoError(t, err)
		r = explain(t, s, file)
		return slices.ContainsFunc(r.Events, func(e timeline.Event) bool { return e.Caller == "11" })
	})
	p := open(t, render(t, r), 390, 900, "light")
	p.click("everything")
	require.Empty(t, eval[[]string](p, fmt.Sprintf(overlapping, ".head")))
}

func TestRun(t *testing.T) {
	pages := map[string]*timeline.Timeline{"short": shrunkFailure(t, "byzantine"), "full": failure(t, "byzantine")}
	for kind, r := range pages {
		text := render(t, r)
		for _, scheme := range []string{"light", "dark"} {
			for _, width := range []int64{1440, 1024, 390} {
				name := fmt.Sprintf("run-%s-%d-%s", scheme, width, kind)
				t.Run(name, func(t *testing.T) {
					p := open(t, text, width, 900, scheme)
					p.requireReadable()
					require.Equal(t, 2, eval[int](p, `document.querySelectorAll('li.cited').length`))
					require.Equal(t, r.Run.Command,
						eval[string](p, `document.querySelector('header code').innerText`))
					p.screenshot(name)
					require.Equal(t, []string{"1", "2"},
						eval[[]string](p, `[...document.querySelectorAll('li.cited .badge')].map(e => e.textContent)`))
					require.Empty(t, eval[[]string](p, fmt.Sprintf(overlapping, ".head, .message text")))
				})
			}
		}
	}
}

// late is a buggy client whose bug needs 3,000 calls.
type late struct {
	buggy
	calls int
}

func (l *late) Step(now demux.Time, in *demux.Input) []demux.Effect {
	if in.Kind == demux.InputAcquire {
		l.calls++
	}
	if l.calls < 3000 {
		return l.Core.Step(now, in)
	}
	return l.buggy.Step(now, in)
}

// The page of a long run opens on what led to the failure, below a plot of all operations.
func TestLongRun(t *testing.T) {
	s := session.New(core.New(func(o demux.Options) (demux.Core, error) {
		core, err := demux.New(o)
		return &late{buggy: buggy{core}}, err
	}))
	spec := sim.Spec{Scenario: "leader-storm", Ops: 20_000, Clients: 1, Callers: 16, Keys: 16}
	var res sim.Result
	seedtest.Find(t, 50, "fails", func(seed uint64) bool {
		var err error
		res, err = s.Run(seed, sim.Config{Spec: spec, FailFast: true})
		require.NoError(t, err)
		return res.Verdict == sim.Violation
	})
	text := render(t, explain(t, s, replay.OfSeed(&res)))
	require.Less(t, len(text), 1<<20)

	for _, scheme := range []string{"light", "dark"} {
		p := open(t, text, 1440, 900, scheme)
		p.requireReadable()
		p.screenshot("long-" + scheme)
		require.Equal(t, 2, eval[int](p, `document.querySelectorAll('li.cited').length`))
		require.Less(t, eval[int](p, countEventsJS), 100)
		require.Regexp(t, `(?s)of the [\d,]{5,} operations.*granted.*fault burst.*leader change.*failure`,
			eval[string](p, `document.querySelector('.plot figcaption').innerText`))
		const span = `: steps \d+ to \d+, [\d.]+ s to [\d.]+ s`
		require.Regexp(t, `(?s)Latency .* in the run`+span+`.*Overview of the run`+span+`.*Diagram of the run`+span,
			eval[string](p, `document.body.innerText`))
		require.Empty(t, eval[[]string](p, labelsOnLanes))
		p.click("steps ")
		require.Greater(t, eval[int](p, countEventsJS), 1000)
	}
}

// countByView returns the number of events that each filter must show, by the filter's label.
func countByView(run *timeline.Timeline) map[string]int {
	counts := map[string]int{}
	for _, e := range run.Events {
		if e.N == 0 {
			continue
		}
		counts["everything"]++
		if e.Shown {
			counts["main events"]++
		}
		if e.Client != "" {
			counts["client "+e.Client]++
		}
		if e.Lock != "" {
			counts["lock "+e.Lock]++
		}
	}
	return counts
}

func TestFilterStepAndLink(t *testing.T) {
	r := failure(t, "swarm")
	p := open(t, render(t, r), 1440, 900, "light")
	require.Contains(t, eval[string](p, `document.querySelector('.strip').textContent`), "0.00")
	views := countByView(r)
	shown := views["main events"]
	require.Less(t, shown, views["everything"])
	require.Equal(t, shown, eval[int](p, countEventsJS))
	for view, want := range views {
		p.click(view)
		require.Equal(t, want, eval[int](p, countEventsJS), view)
	}
	p.click("everything")

	p.press(kb.ArrowUp, kb.ArrowUp, kb.ArrowDown)
	at := eval[string](p, `document.activeElement.id`)
	require.Regexp(t, `^event-\d+$`, at)
	_, err := chromedp.Run(p, chromedp.Poll[bool](fmt.Sprintf(`location.hash === '#%s'`, at)))
	require.NoError(t, err, "the URL names the current event")

	p.click("main events")
	require.Equal(t, shown, eval[int](p, countEventsJS))
	folds := `document.querySelectorAll('.fold').length`
	require.NotZero(t, eval[int](p, folds))
	eval[bool](p, `document.querySelector('.fold button').click() ?? true`)
	require.Greater(t, eval[int](p, countEventsJS), shown, "a fold shows its events")

	// Follow a link to an event.
	eval[bool](p, `location.hash = '#event-1', true`)
	_, err = chromedp.Run(p, chromedp.Poll[bool](`document.activeElement.id === 'event-1'`))
	require.NoError(t, err)
}

// TestHistory opens Porcupine's visualization, which is embedded in the page.
func TestHistory(t *testing.T) {
	s := session.New(nil)
	file, _, err := replay.Record(s, 0, sim.Config{Scenario: "calm", Ops: 32})
	require.NoError(t, err)
	p := open(t, render(t, explain(t, s, file)), 1440, 900, "light")
	opened := chromedp.WaitNewTarget(p, func(*target.Info) bool { return true })
	p.click("the history")
	ctx, end := chromedp.NewContext(p, chromedp.WithTargetID(<-opened))
	defer end()
	const hasChart = `document.querySelector('iframe')?.srcdoc.includes('granted #')`
	_, err = chromedp.Run(ctx, chromedp.Poll[bool](hasChart))
	require.NoError(t, err)
}

// TestKeyboardOnly chooses a filter and moves between events without a mouse.
func TestKeyboardOnly(t *testing.T) {
	p := open(t, render(t, failure(t, "swarm")), 1440, 900, "light")
	for range 20 {
		p.press(kb.Tab)
		if eval[bool](p, `document.activeElement.textContent.startsWith('everything')`) {
			break
		}
	}
	p.press(kb.Enter, kb.ArrowUp)
	require.True(t, eval[bool](p, `document.activeElement.id.startsWith('event-')`))
	before := eval[string](p, `document.activeElement.id`)
	p.press(kb.ArrowLeft)
	require.NotEqual(t, before, eval[string](p, `document.activeElement.id`), "the left key goes to the cause")
	require.NotEqual(t, "none", eval[string](p, `getComputedStyle(document.activeElement).outlineStyle`))
}

func TestHostileStringsStayText(t *testing.T) {
	r := failure(t, "byzantine")
	const hostile = `</script><script>document.title=1</script><img src=x onerror="document.title=1">"'&amp;`
	s := r
	s.Run.Title = hostile
	s.Run.Explanation = []string{hostile}
	s.Run.Command = hostile
	s.Run.Seed = hostile
	s.Run.Locks = append(s.Run.Locks, timeline.Name{Name: hostile, Full: hostile + "2"})
	for i := range s.Events {
		s.Events[i].Text += hostile
		s.Events[i].Brief += hostile
	}
	for i := range s.Messages {
		s.Messages[i].Brief += hostile
	}
	for i := range s.Evidence {
		s.Evidence[i].Text += hostile
	}
	r.Figures.History = hostile
	p := open(t, render(t, r), 390, 900, "light")
	require.Equal(t, hostile, eval[string](p, `document.querySelector('h1').textContent`))
	require.Equal(t, "seed "+hostile+": "+hostile, eval[string](p, `document.title`))
	require.Zero(t, eval[int](p, `document.querySelectorAll('img').length`))
}

func explain(t testing.TB, s *session.Session, f *replay.File) *timeline.Timeline {
	run, err := s.Investigate(t.Context(), session.Request{File: f, Page: true})
	require.NoError(t, err)
	return run.Timeline
}
