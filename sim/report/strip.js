// The strip above a long run: the whole run in one look, with time to the right.

function drawStrip(story, width, select) {
  const left = 76, wide = width - left - 10, last = story.events.length, parts = [];
  const x = n => left + wide * (Math.min(n, last) - 1) / Math.max(1, last - 1);
  let y = 24;
  const row = (name, height, shapes, color = '') => {
    if (shapes.flat().length === 0) return;
    const at = {x: left - 8, y: y + height / 2 + 4, 'text-anchor': 'end'};
    parts.push(svg('text', {class: 'name ' + color, ...at}, name), shapes);
    y += height + 5;
  };
  // marks draws one line for each place that has an event, however many it has.
  const marks = (kind, numbers) => [...new Set(numbers.map(n => Math.round(x(n))))].map(at =>
    svg('path.' + kind, {d: kind === 'lost' ? `M${at - 3} ${y + 2}l6 6m0 -6l-6 6` : `M${at} ${y}v10`}));
  const bars = bands => bands.map(band => svg('rect', {class: `band ${band.kind} ${lockClass(story, band.lock)}`,
    x: x(band.from), y, width: Math.max(1, x(band.to) - x(band.from) - 0.5), height: 10}));

  if (story.odds.length > 1) row('odds', 24, drawOdds(story, x, y, width));
  row('leader', 10, bars(story.bands.filter(band => band.kind === 'leads')));
  for (const {name} of story.run.locks.slice(0, 6)) {
    row(name, 10, bars(story.bands.filter(band => band.kind === 'held' && band.lock === name)), lockClass(story, name));
  }
  const faults = story.events.filter(event => event.fault), lost = story.messages.filter(({fate}) => fate === 'lost');
  row('faults', 10, [marks('fault', faults.map(event => event.n)), marks('lost', lost.map(message => message.sent))]);
  row('led to it', 10, marks('led', story.led.map(event => event.n)));
  for (const n of story.badges.keys()) parts.push(svg('path.contradiction', {d: `M${x(n)} 20V${y}`}));
  parts.push(drawAxis(story, x, y, wide));
  const jump = click => select(Math.round((click.offsetX - left) / wide * (last - 1)) + 1);
  const label = 'The whole run: odds, leaders, held locks and faults';
  return svg('svg.strip', {width, height: y + 20, onclick: jump, role: 'img', 'aria-label': label}, parts);
}

function drawAxis(story, x, y, wide) {
  const last = story.events.length, ticks = Math.max(2, Math.floor(wide / 130)), digits = story.run.at_ns < 2e9 ? 3 : 2;
  return [svg('path.axis', {d: `M${x(1)} ${y}H${x(last)}`}), Array.from({length: ticks + 1}, (_, i) => {
    const event = story.events[Math.round((last - 1) * i / ticks)];
    const anchor = i === 0 ? 'start' : i === ticks ? 'end' : 'middle';
    const time = (event.at_ns / 1e9).toFixed(digits) + ' s';
    return svg('text.name', {x: x(event.n), y: y + 15, 'text-anchor': anchor}, time);
  })];
}

// drawOdds draws how many worlds fail alike that begin like the run and go on at random, and names the turning point.
function drawOdds(story, x, y, width) {
  const at = step => x(story.events.find(event => event.step >= step)?.n ?? Infinity), end = x(Infinity), base = y + 24;
  const height = odds => base - 23 * odds.failures / odds.worlds;
  const point = (odds, i) => (i ? `H${at(odds.step)}V` : `M${at(odds.step)} `) + height(odds);
  const line = story.odds.map(point).join('') + 'H' + end;
  const shapes = [svg('path.odds.area', {d: `${line}V${base}H${at(0)}z`}), svg('path.odds', {d: line})];
  const turn = story.odds.findIndex(odds => odds.turn);
  if (turn > 0) {
    const {step, worlds, failures} = story.odds[turn], place = at(step), early = place < width / 2;
    const text = {x: place + (early ? 7 : -7), y: 13, 'text-anchor': early ? 'start' : 'end'};
    const rise = `Before it ${story.odds[turn - 1].failures} of ${worlds} worlds fail like this, after it ${failures}.`;
    shapes.push(svg('path.turn', {d: `M${place} 4V${base}`}),
      svg('text.name', text, svg('tspan.strong', `Step ${step} decides.`), width > 700 && ' ' + rise));
  }
  return shapes;
}
