// The latency plot for a long run. It shows each operation's latency and outcome over time, along with fault bursts and
// leader changes.

// Later outcomes are drawn over earlier ones, so the common ones come first.
const outcomes = ['released', 'granted', 'not-found', 'timed-out', 'busy', 'not-sent', 'indeterminate'];

// drawPlot draws a run's latency plot. If zoomed contains events, it draws a box around their time range.
function drawPlot(plot, steps, zoomed, width) {
  const [left, top, bottom] = [76, 8, 148];
  const right = width - 10;
  const x = column => left + (right - left) * column / plot.columns;
  const longest = Object.values(plot.points).flat().reduce((most, [, latency]) => Math.max(most, latency), 1e9);
  const y = ns => bottom - 4 - (bottom - top - 6) * Math.log(Math.max(ns, 1e5) / 1e5) / Math.log(longest / 1e5);
  const line = column => `M${x(column)} ${top}V${bottom}`;
  const dot = ([column, latency]) => `M${x(column).toFixed(1)} ${y(latency).toFixed(1)}h0`;

  const at = event => x(plot.columns * Math.min(1, event.at_ns / Math.max(1, plot.end_ns)));
  const frame = (from, to) =>
    svg('rect.zoomed', {x: from, y: top, width: Math.max(2, to - from), height: bottom - top});

  const latencies = [[1e6, '1 ms'], [1e7, '10 ms'], [1e8, '100 ms'], [1e9, '1 s'], [1e10, '10 s'], [1e11, '100 s']];
  const ticks = Math.max(2, Math.floor((right - left) / 130));
  const shapes = [
    plot.bursts?.map(([from, to]) =>
      svg('rect.burst', {x: x(from), y: top, width: Math.max(1, x(to) - x(from)), height: bottom - top})),
    latencies.filter(([ns]) => ns <= longest).map(([ns, name]) => [
      svg('path.lane', {d: `M${left} ${y(ns)}H${right}`}),
      svg('text.name', {x: left - 8, y: y(ns) + 4, 'text-anchor': 'end'}, name)]),
    outcomes.map(name => svg('path.points.' + name, {d: (plot.points[name] ?? []).map(dot).join('')})),
    svg('path.election', {d: (plot.leaders ?? []).map(column => `M${x(column)} 0v${top}`).join('')}),
    zoomed?.[0] && frame(at(zoomed[0]), at(zoomed.at(-1))),
    plot.failure >= 0 && svg('path.contradiction', {d: line(plot.failure)}),
    svg('path.axis', {d: `M${left} ${bottom}H${right}`}),
    Array.from({length: ticks + 1}, (_, i) => svg('text.name',
      {x: x(plot.columns * i / ticks), y: bottom + 15, 'text-anchor': i === 0 ? 'start' : i < ticks ? 'middle' : 'end'},
      plot.end_ns > 2e10 ? grouped(plot.end_ns * i / ticks / 1e9) + ' s' : duration(plot.end_ns * i / ticks))),
  ];

  const key = (shape, name) => html('span', svg('svg.key', {width: 10, height: 10}, shape), name);
  const caption = `Latency of the ${count(plot.operations, 'operation')} in the run`;
  return html('figure.plot',
    html('figcaption', html('span', html('b', caption + ': '), `steps 0 to ${steps}, 0 s to ${seconds(plot.end_ns)}`),
      outcomes.filter(name => plot.points[name])
        .map(name => key(svg('path.points.' + name, {d: 'M5 5h0'}), name.replace('-', ' '))),
      plot.bursts && key(svg('rect.burst', {width: 10, height: 10}), 'fault burst'),
      plot.leaders && key(svg('path.election', {d: 'M5 0v10'}), 'leader change'),
      zoomed?.[0] && key(svg('rect.zoomed', {x: 1, y: 1, width: 8, height: 8}), 'range shown in the overview'),
      plot.failure >= 0 && key(svg('path.contradiction', {d: 'M5 0v10'}), 'failure')),
    svg('svg', {width, height: bottom + 20, role: 'img', 'aria-label': caption}, shapes));
}
