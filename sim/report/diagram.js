// The diagram beside the lines: lanes from left to right, time from top to bottom.

const connectionOf = (story, message) => story.connections[story.messages[message - 1].connection - 1];

// lanesOf are the lanes that have a part in the shown events.
function lanesOf(story, rows) {
  const lanes = new Set();
  for (const {event} of rows) {
    if (!event) continue;
    const {at, from, to} = placeOf(event), connection = event.message && connectionOf(story, event.message);
    for (const lane of [at, from, to]) if (lane) lanes.add(lane);
    if (connection) lanes.add('client ' + connection.client).add('node ' + connection.node);
  }
  return [...lanes].sort((a, b) => laneOrder(a) - laneOrder(b));
}

// placeLanes spreads the lanes over about half of the width. Messages need room between clients and nodes.
function placeLanes(lanes, width) {
  const narrow = width < 640, left = narrow ? 30 : 56, room = width * (narrow ? 0.46 : 0.48) - left;
  const clients = lanes.filter(lane => lane.startsWith('c')).length; // and callers
  const both = clients > 0 && clients < lanes.length;
  const middle = both ? Math.max(narrow ? 22 : 90, Math.min(190, room - lanes.length * 54)) : 0;
  const step = Math.max(15, Math.min(54, (room - middle) / lanes.length));
  const x = new Map(lanes.map((lane, i) => [lane, left + step * (i + 0.5) + (i >= clients ? middle : 0)]));
  return {x, step, width: left + step * lanes.length + middle + 14, labels: middle > 80};
}

// lockClass is the class with the colour of a lock.
const lockClass = (story, lock) => lock ? 'lock' + story.run.locks.findIndex(({name}) => name === lock) % 4 : '';

// drawHeads names the lanes above the diagram: with a letter only, if there is little room.
function drawHeads(story, lanes, places) {
  return lanes.map(lane => {
    const [kind, name] = lane.split(' '), full = places.step >= 40;
    const style = `left:${places.x.get(lane)}px`, color = lockClass(story, kind === 'lock' && name);
    return html('span', {class: 'head ' + color, title: lane, style},
      full && html('small', kind), html('b', !full && {client: 'c', node: 'n'}[kind], name));
  });
}

// The fates of a message: how much of its line is drawn, what ends it, and a word for what is not as it should be.
const fates = {
  'read': {part: 1, end: 'arrow'},
  'late': {part: 1, end: 'open', word: 'too late'},
  'ignored': {part: 1, end: 'open', word: 'not read'},
  'lost': {part: 0.6, end: 'cross', word: 'lost'},
  'cut': {part: 0.6, end: 'cross', word: 'cut short'},
  'unsent': {part: 0.2, end: 'cross', word: 'not sent'},
  'under way': {part: 0.6, end: 'dots'},
};

// drawMessage draws a message from one point to another: a line in the shape of its fate, and a label along it.
function drawMessage({fate, origin, label}, x1, y1, x2, y2) {
  const {part, end, word} = fates[fate], way = Math.sign(x2 - x1), from = x1 + 8 * way;
  const x = from + (x2 - 9 * way - from) * part, y = y1 + (y2 - y1) * part;
  const slope = Math.atan2((y2 - y1) * way, Math.abs(x2 - x1)) * 180 / Math.PI;
  const tip = `translate(${x} ${y}) rotate(${way > 0 ? slope : slope + 180})`;
  const ends = {
    arrow: () => svg('path.tip', {d: 'M0 0l-10 -4.5v9z', transform: tip}),
    open: () => svg('path.open.tip', {d: 'M0 0l-9 -4.5v9z', transform: tip}),
    cross: () => svg('path.wire', {d: `M${x - 4} ${y - 4}l8 8m0 -8l-8 8`}),
    dots: () => svg('path.wire.dots', {d: `M${x} ${y}L${x1 + (x2 - x1) * 0.85} ${y1 + (y2 - y1) * 0.85}`}),
  };
  const path = `M${from} ${y1}` + (origin === 'forged' ? zigzag(from, y1, x, y) : '') + `L${x} ${y}`;
  const along = `translate(${from + 7 * way} ${y1}) rotate(${Math.max(-34, Math.min(34, slope))})`;
  return [
    svg(end === 'open' ? 'path.wire.dashes' : 'path.wire', {d: path}),
    ends[end](),
    label && svg('text', {transform: along, y: -5, 'text-anchor': way > 0 ? 'start' : 'end'}, label,
      (origin ?? word) && svg('tspan.world', ' ' + (origin ?? word))),
  ];
}

function zigzag(x1, y1, x2, y2) {
  const bends = Math.max(2, Math.round(Math.hypot(x2 - x1, y2 - y1) / 9));
  return Array.from({length: bends}, (_, i) => {
    const t = (i + 0.5) / bends;
    return `L${x1 + (x2 - x1) * t} ${y1 + (y2 - y1) * t + (i % 2 ? 3 : -3)}`;
  }).join('');
}

// drawBand draws something that lasts, from one height to another.
function drawBand(story, band, x, from, to, step) {
  const width = Math.min(13, step * 0.6), left = x + band.slot * (width + 2) - width / 2;
  const height = Math.max(2, to - from), color = lockClass(story, band.lock);
  if (band.kind === 'waits') return svg('path', {class: 'band waits ' + color, d: `M${x} ${from}V${to}`});
  const fits = band.label && width > 9 && height > 20 + band.label.length * 6;
  return svg('g', {class: `band ${band.kind} ${color}`},
    svg('rect', {x: left, y: from, width, height, rx: 2}),
    fits && svg('text', {transform: `translate(${left + width / 2 - 3.5} ${from + 7}) rotate(90)`}, band.label),
    band.name && step > 40 && svg('text', {x: left - 5, y: from + 4, 'text-anchor': 'end'}, band.name));
}

// drawEvent draws the mark of an event, and the small arrow that leads to or from it.
function drawEvent(event, places, y, badges) {
  const {at, from, to} = placeOf(event), x = places.x.get(at), shapes = [];
  if (from && to) {
    const start = places.x.get(from), way = Math.sign(places.x.get(to) - start), end = places.x.get(to) - 8 * way;
    shapes.push(svg('path.wire', {d: `M${start + 5 * way} ${y}H${end - 4 * way}`}));
    shapes.push(svg('path.tip', {d: `M${end} ${y}l${-7 * way} -3.5v7z`}));
  }
  if (badges.length === 0) shapes.push(svg('circle.dot', {cx: x, cy: y, r: 3}));
  badges.forEach((number, i) => shapes.push(
    svg('circle.badge', {cx: x + i * 19, cy: y, r: 9}),
    svg('text.badge', {x: x + i * 19, y: y + 4, 'text-anchor': 'middle'}, number)));
  return shapes;
}

// Diagram draws beside a list of rows. Only the parts near the window are drawn, so that long runs stay quick.
class Diagram {
  constructor(story, rows, places, list) {
    Object.assign(this, {story, places, list, events: []});
    this.heights = new Float64Array(story.events.length + 1); // by event; a hidden one is where its fold is
    const dense = list.classList.contains('dense');
    for (const [i, row] of rows.entries()) {
      const y = (dense ? i * 26 : row.item.offsetTop) + 13;
      if (row.event && placeOf(row.event).at) this.events.push({event: row.event, y});
      for (const event of row.hidden ?? [row.event]) if (event) this.heights[event.n] = y;
    }
    this.bottom = list.offsetHeight;
    this.bands = story.bands.filter(band => places.x.has(band.lane))
      .map(band => ({band, from: this.height(band.from), to: this.height(band.to)}))
      .filter(({from, to}) => to > from);
    this.messages = this.shownMessages();
    this.watcher = new IntersectionObserver(entries => {
      for (const entry of entries) if (entry.isIntersecting) this.draw(entry.target);
    }, {rootMargin: '1200px'});
    for (let top = 0; top < this.bottom; top += 2000) this.addPart(top, Math.min(2000, this.bottom - top));
  }

  addPart(top, height) {
    const {width} = this.places, viewBox = `0 ${top} ${width} ${height}`;
    const part = svg('svg.diagram', {width, height, viewBox, style: `top:${top}px`, 'aria-hidden': 'true'});
    this.list.append(part);
    if (top === 0) this.draw(part); // at once: it is all there is of a short run
    else this.watcher.observe(part);
  }

  height(n) { return n === Infinity ? this.bottom : this.heights[n]; }

  // shownMessages are those of which a shown event is the sending or the reading.
  shownMessages() {
    const shown = new Set(this.events.map(({event}) => event.message));
    return this.story.messages.filter(message => shown.has(message.id)).map(message => {
      const {client, node} = connectionOf(this.story, message.id), ends = ['client ' + client, 'node ' + node];
      if (message.from === 'node') ends.reverse();
      const [x1, x2] = ends.map(lane => this.places.x.get(lane)), y1 = this.height(message.sent);
      return {message, x1, x2, y1, y2: message.read ? Math.max(this.height(message.read), y1 + 4) : y1 + 14};
    });
  }

  draw(part) {
    this.watcher.unobserve(part);
    if (part.hasChildNodes()) return;
    const {story, places: {x, step, labels}} = this, {y: top, height} = part.viewBox.baseVal, bottom = top + height;
    const near = (from, to) => from < bottom + 40 && to > top - 40;
    const group = (kind, n, shapes) => {
      part.append(svg('g', {class: story.badges.has(n) ? kind + ' marked' : kind}, shapes));
    };
    for (const at of x.values()) part.append(svg('path.lane', {d: `M${at} ${top}V${bottom}`}));
    for (const {band, from, to} of this.bands) {
      if (near(from, to)) part.append(drawBand(story, band, x.get(band.lane), from, to, step));
      if (band.both) part.append(this.drawConflict(band, from));
    }
    for (const {message, x1, y1, x2, y2} of this.messages) {
      const label = labels && message.label.replace(', token ', ' #');
      if (near(y1, y2)) group('message', message.sent, drawMessage({...message, label}, x1, y1, x2, y2));
    }
    for (const {event, y} of this.events) {
      const kind = event.led || story.led.length === 0 ? `event ${event.kind}` : 'event aside';
      if (near(y, y)) group(kind, event.n, drawEvent(event, this.places, y, story.badges.get(event.n) ?? []));
    }
  }

  // drawConflict frames two grants of one lock that overlap.
  drawConflict(band, from) {
    const x = this.places.x.get(band.lane) - 10;
    return svg('rect.conflict', {x, y: from - 3, width: 35, height: this.height(band.both) - from + 6});
  }

  drawAll() { for (const part of this.list.querySelectorAll('svg.diagram')) this.draw(part); }

  remove() {
    this.watcher.disconnect();
    for (const part of this.list.querySelectorAll('svg.diagram')) part.remove();
  }
}
