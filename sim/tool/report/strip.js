// The overview strip above a long run. It shows the timeline's fully recorded steps from left to right.

function drawStrip(timeline, width, select) {
  const left = 76;
  const plotWidth = width - left - 10;
  const first = timeline.complete[0].n;
  const last = timeline.events.length;
  const parts = [];
  const x = n => left + plotWidth * (Math.max(first, Math.min(n, last)) - first) / Math.max(1, last - first);
  let y = 8;
  const row = (name, height, shapes, color = '') => {
    if (shapes.flat().length === 0) return;
    const at = {x: left - 8, y: y + height / 2 + 4, 'text-anchor': 'end'};
    parts.push(svg('text', {class: 'name ' + color, ...at}, name), shapes);
    y += height + 5;
  };

  // marks draws at most one mark per pixel column.
  const marks = (kind, numbers) => [...new Set(numbers.filter(n => n >= first).map(n => Math.round(x(n))))]
    .map(at => svg('path.' + kind, {d: kind === 'lost' ? `M${at - 3} ${y + 2}l6 6m0 -6l-6 6` : `M${at} ${y}v10`}));
  const bars = bands => bands.filter(band => band.to >= first).map(band => svg('rect', {
    class: `band ${band.kind} ${lockClass(timeline, band.lock)}`,
    x: x(band.from), y, width: Math.max(1, x(band.to) - x(band.from) - 0.5), height: 10}));

  row('leader', 10, bars(timeline.bands.filter(band => band.kind === 'leads')));
  for (const {name} of locksOf(timeline).slice(0, 6)) {
    const grants = timeline.bands.filter(band => band.kind === 'held' && band.lock === name);
    row(name, 10, bars(grants), lockClass(timeline, name));
  }

  const faults = timeline.events.filter(event => event.fault);
  const lost = timeline.messages.filter(({fate}) => fate === 'lost');
  row('faults', 10, [marks('fault', faults.map(event => event.n)), marks('lost', lost.map(message => message.sent))]);
  row('causes', 10, marks('causal', timeline.causal.map(event => event.n)));
  for (const n of timeline.badges.keys()) {
    if (n >= first) parts.push(svg('path.contradiction', {d: `M${x(n)} 4V${y}`}));
  }
  parts.push(drawAxis(timeline, x, y, plotWidth));
  const jump = click => select(Math.round((click.offsetX - left) / plotWidth * (last - first)) + first);
  const label = 'Overview: leaders, held locks and faults';
  return svg('svg.strip', {width, height: y + 20, onclick: jump, role: 'img', 'aria-label': label}, parts);
}

function drawAxis(timeline, x, y, plotWidth) {
  const events = timeline.complete;
  const ticks = Math.max(2, Math.floor(plotWidth / 130));
  const digits = timeline.run.at_ns < 2e9 ? 3 : 2;
  return [svg('path.axis', {d: `M${x(0)} ${y}H${x(Infinity)}`}), Array.from({length: ticks + 1}, (_, i) => {
    const event = events[Math.round((events.length - 1) * i / ticks)];
    const anchor = i === 0 ? 'start' : i === ticks ? 'end' : 'middle';
    const time = (event.at_ns / 1e9).toFixed(digits) + ' s';
    return svg('text.name', {x: x(event.n), y: y + 15, 'text-anchor': anchor}, time);
  })];
}
