// The sequence diagram beside the event list. Lanes run from left to right, and time from top to bottom.

const connectionOf = (timeline, message) => timeline.connections[timeline.messages[message - 1].connection - 1];

// lanesOf returns the lanes used by the visible events, in display order.
function lanesOf(timeline, rows) {
  const lanes = new Set();
  for (const {event} of rows) {
    if (!event) continue;
    const {at, from, to} = positionOf(event);
    const connection = event.message && connectionOf(timeline, event.message);
    for (const lane of [at, from, to]) if (lane) lanes.add(lane);
    if (connection?.node) lanes.add(laneOf('client', connection.client)).add(laneOf('node', connection.node));
  }
  return [...lanes].sort((a, b) => laneOrder(a) - laneOrder(b));
}

// placeLanes positions the diagram's vertical lanes, using about half of the available width. It leaves a gap between
// the clients and the nodes for message arrows and labels. The left margin fits a step number with the given number of
// digits.
function placeLanes(lanes, width, digits) {
  const narrow = width < 640;
  const left = narrow ? 16 + 7 * digits : 24 + 8 * Math.max(4, digits);
  const room = width * (narrow ? 0.46 : 0.48) - left;
  const clients = lanes.filter(({kind}) => kind === 'client' || kind === 'caller').length;
  const both = clients > 0 && clients < lanes.length;
  const middle = both ? Math.max(narrow ? 22 : 90, Math.min(210, room - lanes.length * 54)) : 0;
  const widestHead = charWidth * Math.max(0, ...lanes.map(({name}) => name.length)) + 4;
  const step = Math.max(15, widestHead, Math.min(54, (room - middle) / lanes.length));
  const x = new Map(lanes.map((lane, i) => [lane, left + step * (i + 0.5) + (i >= clients ? middle : 0)]));
  const gap = middle > 80 && {left: x.get(lanes[clients - 1]) + 24, right: x.get(lanes[clients]) - 12};
  return {x, step, width: left + step * lanes.length + middle + 14, gap};
}

// lockClass returns the CSS class that sets the color of a lock.
const lockClass = (timeline, lock) => lock ? 'lock' + timeline.run.locks.findIndex(({name}) => name === lock) % 4 : '';

// drawHeads draws the lane headings, abbreviated if the lanes are narrow.
function drawHeads(timeline, lanes, layout) {
  return lanes.map(lane => {
    const {kind, name, title} = lane;
    const full = layout.step >= 46;
    const style = `left:${layout.x.get(lane)}px`;
    const color = lockClass(timeline, kind === 'lock' && name);
    return html('span', {class: `head ${color} ${full ? '' : 'narrow'}`, title, style},
      html('small', full ? kind : {client: 'c', node: 'n'}[kind]), html('b', name));
  });
}

// Arrow style for each delivery status: the fraction of the line to draw, its tip, and an optional label.
const fates = {
  'read': {part: 1, end: 'arrow'},
  'late': {part: 1, end: 'open', word: 'too late'},
  'ignored': {part: 1, end: 'open', word: 'not read'},
  'lost': {part: 0.6, end: 'cross', word: 'lost'},
  'cut': {part: 0.6, end: 'cross', word: 'cut short'},
  'unsent': {part: 0.2, end: 'cross', word: 'not sent'},
  'in flight': {part: 0.6, end: 'dots'},
};

const charWidth = 7.5; // generous estimate of a label's average character width, in pixels

// fitLabel shortens a message label such as "granted a #7, owner 3" to fit the given width in pixels. It tries the
// mildest way first. The owner stays longest, because it identifies the request.
function fitLabel(timeline, label, width) {
  const abbreviations = [
    [/(?<=#|owner )\d+/g, number => lastDigits(timeline, number)],
    [/ #[\d…]+(?=, owner)/, ''],
    [/ \w+(, owner| #)/, '$1'],
    [/^[\w-]+,? (owner|#)/, '$1'],
  ];
  const room = Math.floor(width / charWidth);
  for (const [pattern, shorter] of abbreviations) if (label.length > room) label = label.replace(pattern, shorter);
  if (label.length <= room) return label;
  return room > 3 ? label.slice(0, room - 1).replace(/[\d…]+$/, '') + '…' : ''; // part of a number could mislead
}

// drawMessage draws a message as an arrow between two points. The arrow's style shows whether the message was read,
// lost, and so on. The label goes in the gap between the client and node lanes, and is omitted if there is no gap.
function drawMessage(timeline, {fate, origin, brief}, x1, y1, x2, y2, gap) {
  const {part, end, word} = fates[fate];
  const direction = Math.sign(x2 - x1);
  const from = x1 + 8 * direction;
  const x = from + (x2 - 9 * direction - from) * part;
  const y = y1 + (y2 - y1) * part;
  const slope = Math.atan2((y2 - y1) * direction, Math.abs(x2 - x1)) * 180 / Math.PI;
  const tip = `translate(${x} ${y}) rotate(${direction > 0 ? slope : slope + 180})`;
  const ends = {
    arrow: () => svg('path.tip', {d: 'M0 0l-10 -4.5v9z', transform: tip}),
    open: () => svg('path.open.tip', {d: 'M0 0l-9 -4.5v9z', transform: tip}),
    cross: () => svg('path.wire', {d: `M${x - 4} ${y - 4}l8 8m0 -8l-8 8`}),
    dots: () => svg('path.wire.dots', {d: `M${x} ${y}L${x1 + (x2 - x1) * 0.85} ${y1 + (y2 - y1) * 0.85}`}),
  };

  const path = `M${from} ${y1}` + (origin === 'forged' ? zigzag(from, y1, x, y) : '') + `L${x} ${y}`;
  const arrow = [svg(end === 'open' ? 'path.wire.dashes' : 'path.wire', {d: path}), ends[end]()];
  if (!gap) return arrow;

  const start = direction > 0 ? gap.left : gap.right;
  const angle = Math.max(-34, Math.min(34, slope));
  const along = `translate(${start} ${y1 + (y2 - y1) * (start - from) / (x2 - from)}) rotate(${angle})`;
  const anomaly = origin ?? word;
  const room = gap.right - gap.left - (anomaly ? anomaly.length + 1 : 0) * charWidth;
  return [arrow, svg('text', {transform: along, y: -5, 'text-anchor': direction > 0 ? 'start' : 'end'},
    fitLabel(timeline, brief, room), anomaly && svg('tspan.anomaly', ' ' + anomaly))];
}

function zigzag(x1, y1, x2, y2) {
  const bends = Math.max(2, Math.round(Math.hypot(x2 - x1, y2 - y1) / 9));
  return Array.from({length: bends}, (_, i) => {
    const t = (i + 0.5) / bends;
    return `L${x1 + (x2 - x1) * t} ${y1 + (y2 - y1) * t + (i % 2 ? 3 : -3)}`;
  }).join('');
}

// drawBand draws a band between two y coordinates. step is the distance between lanes.
function drawBand(timeline, band, x, from, to, step) {
  const width = Math.min(13, step * 0.6);
  const left = x + band.slot * (width + 2) - width / 2;
  const height = Math.max(2, to - from);
  const color = lockClass(timeline, band.lock);
  if (band.kind === 'waits') return svg('path', {class: 'band waits ' + color, d: `M${x} ${from}V${to}`});
  const namePosition = band.slot > 0 ? {x: left + 3, y: from - 3} : {x: left - 5, y: from + 4, 'text-anchor': 'end'};
  const digits = Math.floor((step - 20 - band.slot * (width + 2)) / charWidth); // how many fit before the next lane
  const name = band.name && [band.name, lastDigits(timeline, band.name)].find(text => text.length <= digits);
  const fits = band.label && width > 9 && height > 20 + band.label.length * 6;
  return svg('g', {class: `band ${band.kind} ${color}`},
    svg('rect', {x: left, y: from, width, height, rx: 2}),
    fits && svg('text', {transform: `translate(${left + width / 2 - 3.5} ${from + 7}) rotate(90)`}, band.label),
    name && svg('text', namePosition, name));
}

// drawEvent draws an event's dot or evidence badge, and its arrow if it has one.
function drawEvent(event, layout, y, badge) {
  const {at, from, to} = positionOf(event);
  const x = layout.x.get(at);
  const shapes = [];
  if (from && to) {
    const start = layout.x.get(from);
    const direction = Math.sign(layout.x.get(to) - start);
    const end = layout.x.get(to) - 8 * direction;
    shapes.push(svg('path.wire', {d: `M${start + 5 * direction} ${y}H${end - 4 * direction}`}));
    shapes.push(svg('path.tip', {d: `M${end} ${y}l${-7 * direction} -3.5v7z`}));
  }
  if (!badge) return [...shapes, svg('circle.dot', {cx: x, cy: y, r: 3})];
  shapes.push(svg('circle.badge', {cx: x, cy: y, r: 9}));
  shapes.push(svg('text.badge', {x, y: y + 4, 'text-anchor': 'middle'}, badge));
  return shapes;
}

// A Diagram is the sequence diagram beside the event list. To keep the page responsive for long runs, the diagram is
// split into parts, and each part is drawn only when it is about to scroll into view.
class Diagram {
  constructor(timeline, rows, layout, list) {
    Object.assign(this, {timeline, layout, list, events: []});
    this.heights = new Float64Array(timeline.events.length + 1); // event number -> y of its row or fold
    const dense = list.classList.contains('dense');
    for (const [i, row] of rows.entries()) {
      const y = (dense ? i * 26 : row.item.offsetTop) + 13;
      if (row.event && positionOf(row.event).at) this.events.push({event: row.event, y});
      for (const event of row.hidden ?? [row.event]) if (event) this.heights[event.n] = y;
    }
    this.bottom = list.offsetHeight;
    this.bands = timeline.bands.filter(band => layout.x.has(band.lane))
      .map(band => ({band, from: this.height(band.from), to: this.height(band.to)}))
      .filter(({from, to}) => to > from);
    this.messages = this.shownMessages();
    this.observer = new IntersectionObserver(entries => {
      for (const entry of entries) if (entry.isIntersecting) this.draw(entry.target);
    }, {rootMargin: '1200px'});
    for (let top = 0; top < this.bottom; top += 2000) this.addPart(top, Math.min(2000, this.bottom - top));
  }

  addPart(top, height) {
    const {width} = this.layout;
    const viewBox = `0 ${top} ${width} ${height}`;
    const part = svg('svg.diagram', {width, height, viewBox, style: `top:${top}px`, 'aria-hidden': 'true'});
    this.list.append(part);
    if (top === 0) this.draw(part); // draw the first part immediately; short runs have only one
    else this.observer.observe(part);
  }

  height(n) { return n === Infinity ? this.bottom : this.heights[n]; }

  // shownMessages returns the messages that a visible event sends or reads, with their coordinates.
  shownMessages() {
    const visible = new Set(this.events.map(({event}) => event.n));
    const isShown = ({sent, read}) => visible.has(sent) || visible.has(read);
    const hasNode = message => connectionOf(this.timeline, message.id).node; // the node may be unknown in an excerpt
    return this.timeline.messages.filter(message => isShown(message) && hasNode(message)).map(message => {
      const {client, node} = connectionOf(this.timeline, message.id);
      const ends = [laneOf('client', client), laneOf('node', node)];
      if (message.from === 'node') ends.reverse();
      const [x1, x2] = ends.map(lane => this.layout.x.get(lane));
      // An arrow stays in the row of its visible end. Arrows that met in a fold would have overlapping labels.
      const y1 = visible.has(message.sent) ? this.height(message.sent) : this.height(message.read) - 4;
      const y2 = visible.has(message.read) ? this.height(message.read) : y1 + 4;
      return {message, x1, x2, y1, y2};
    });
  }

  draw(part) {
    this.observer.unobserve(part);
    if (part.hasChildNodes()) return;
    const {timeline, layout: {x, step, gap}} = this;
    const {y: top, height} = part.viewBox.baseVal;
    const bottom = top + height;
    const near = (from, to) => from < bottom + 40 && to > top - 40;
    const group = (kind, n, shapes) => {
      part.append(svg('g', {class: timeline.badges.has(n) ? kind + ' marked' : kind}, shapes));
    };
    for (const at of x.values()) part.append(svg('path.lane', {d: `M${at} ${top}V${bottom}`}));
    for (const {band, from, to} of this.bands) {
      if (near(from, to)) part.append(drawBand(timeline, band, x.get(band.lane), from, to, step));
      if (band.overlapEnd) part.append(this.drawConflict(band, from));
    }
    for (const {message, x1, y1, x2, y2} of this.messages) {
      if (near(y1, y2)) group('message', message.sent, drawMessage(timeline, message, x1, y1, x2, y2, gap));
    }
    for (const {event, y} of this.events) {
      const kind = event.causal || timeline.causal.length === 0 ? `event ${event.kind}` : 'event aside';
      if (near(y, y)) group(kind, event.n, drawEvent(event, this.layout, y, timeline.badges.get(event.n)));
    }
  }

  // drawConflict draws a box around two overlapping grants of the same lock.
  drawConflict(band, from) {
    const x = this.layout.x.get(band.lane) - 10;
    return svg('rect.conflict', {x, y: from - 3, width: 35, height: this.height(band.overlapEnd) - from + 6});
  }

  drawAll() { for (const part of this.list.querySelectorAll('svg.diagram')) this.draw(part); }

  remove() {
    this.observer.disconnect();
    for (const part of this.list.querySelectorAll('svg.diagram')) part.remove();
  }
}
