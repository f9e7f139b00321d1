package browser

import (
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/performance"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"ticketing/sim/report/timeline"
)

// repeated is a story that goes on again and again until it has so many events.
func repeated(s *timeline.Story, events int) *timeline.Story {
	long := *s
	size := 0
	for _, e := range s.Events {
		size = max(size, e.N)
	}
	later := func(n *int, by int) {
		if *n > 0 {
			*n += by
		}
	}
	for k := 1; k*size < events; k++ {
		for _, c := range s.Connections {
			c.ID += k * len(s.Connections)
			for _, n := range []*int{&c.Dialled, &c.Opened, &c.Closed, &c.Ended} {
				later(n, k*size)
			}
			long.Connections = append(long.Connections, c)
		}
		for _, m := range s.Messages {
			m.ID, m.Connection = m.ID+k*len(s.Messages), m.Connection+k*len(s.Connections)
			later(&m.Sent, k*size)
			later(&m.Read, k*size)
			long.Messages = append(long.Messages, m)
		}
		for _, e := range s.Events {
			e.Step, e.At, e.Led = e.Step+int64(k)*s.Run.Steps, e.At+int64(k)*s.Run.At, false
			e.Because = nil
			later(&e.N, k*size)
			later(&e.Connection, k*len(s.Connections))
			later(&e.Message, k*len(s.Messages))
			long.Events = append(long.Events, e)
		}
	}
	return &long
}

// BenchmarkTenThousandEvents draws all events of a long run, and then moves through them. It reports the time of the
// processor that the page takes, for the clock also shows what else the machine does.
func BenchmarkTenThousandEvents(b *testing.B) {
	r := failure(b, "swarm")
	r.Stories[1] = repeated(r.Stories[1], 10_000)
	text := render(b, r)
	b.ReportMetric(float64(len(text))/1e6, "MB")
	p := open(b, text, 1440, 900, "light")
	_, err := chromedp.Call(p, performance.Enable, performance.EnableParams{TimeDomain: "threadTicks"})
	require.NoError(b, err)
	const frames = 60
	draw, move := 0.0, 0.0
	for range b.N {
		before := p.busy()
		p.click("the run as it was")
		p.click("everything")
		eval[bool](p, `new Promise(done => requestAnimationFrame(() => setTimeout(() => done(true))))`)
		drawn := p.busy()
		eval[bool](p, `new Promise(done => {
			let n = 0;
			const next = () => { scrollBy(0, 300); if (++n < 60) requestAnimationFrame(next); else done(true); };
			next();
		})`)
		draw, move = draw+drawn-before, move+p.busy()-drawn
		p.click("the shortest run")
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(1000*draw/float64(b.N), "ms/drawing")
	b.ReportMetric(1000*move/float64(b.N)/frames, "ms/frame")
}

// busy is for how long the page has kept a processor busy, in seconds.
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
