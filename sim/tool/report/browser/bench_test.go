package browser

import (
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/performance"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"ticketing/sim/tool/report/timeline"
)

// repeated repeats a timeline until it has at least the given number of events.
func repeated(s *timeline.Timeline, events int) *timeline.Timeline {
	long := *s
	size := 0
	for _, e := range s.Events {
		size = max(size, e.N)
	}
	shift := func(n *int, by int) {
		if *n > 0 {
			*n += by
		}
	}
	for k := 1; k*size < events; k++ {
		for _, c := range s.Connections {
			c.ID += k * len(s.Connections)
			for _, n := range []*int{&c.Dialled, &c.Opened, &c.Closed, &c.Ended} {
				shift(n, k*size)
			}
			long.Connections = append(long.Connections, c)
		}
		for _, m := range s.Messages {
			m.ID += k * len(s.Messages)
			m.Connection += k * len(s.Connections)
			shift(&m.Sent, k*size)
			shift(&m.Read, k*size)
			long.Messages = append(long.Messages, m)
		}
		for _, e := range s.Events {
			e.Step += int64(k) * s.Run.Steps
			e.At += int64(k) * s.Run.At
			e.Causal = false
			e.Causes = nil
			shift(&e.N, k*size)
			shift(&e.Connection, k*len(s.Connections))
			shift(&e.Message, k*len(s.Messages))
			long.Events = append(long.Events, e)
		}
	}
	return &long
}

// BenchmarkTenThousandEvents draws all events of a long run and scrolls through them. It reports the page's CPU
// time, which unlike wall-clock time does not depend on the machine's load.
func BenchmarkTenThousandEvents(b *testing.B) {
	r := failure(b, "swarm")
	r = repeated(r, 10_000)
	text := render(b, r)
	b.ReportMetric(float64(len(text))/1e6, "MB")
	p := open(b, text, 1440, 900, "light")
	_, err := chromedp.Call(p, performance.Enable, performance.EnableParams{TimeDomain: "threadTicks"})
	require.NoError(b, err)
	const frames = 60
	draw, move := 0.0, 0.0
	for range b.N {
		before := p.busy()
		p.click("everything")
		eval[bool](p, `new Promise(done => requestAnimationFrame(() => setTimeout(() => done(true))))`)
		drawn := p.busy()
		eval[bool](p, `new Promise(done => {
			let n = 0;
			const next = () => { scrollBy(0, 300); if (++n < 60) requestAnimationFrame(next); else done(true); };
			next();
		})`)
		draw += drawn - before
		move += p.busy() - drawn
		p.click("leading to the failure")
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(1000*draw/float64(b.N), "ms/drawing")
	b.ReportMetric(1000*move/float64(b.N)/frames, "ms/frame")
}

// busy returns the CPU time that the page has used, in seconds.
func (t *tab) busy() float64 {
	all, err := chromedp.Call(t, performance.GetMetrics, cdp.Empty{})
	require.NoError(t, err)
	for _, m := range all.Metrics {
		if m.Name == "TaskDuration" {
			return m.Value
		}
	}
	t.Fatal("the browser does not measure the time")
	return 0
}
