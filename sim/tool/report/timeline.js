// The run page's data model. It parses a timeline and derives the diagram's lanes, bands and rows.

// distinguishingDigits returns how many final digits tell apart the run's tokens, its owners and its connections.
function distinguishingDigits({events, connections}) {
  const kinds = [events.map(e => e.token), events.map(e => e.owner), connections.map(c => c.number)]
    .map(numbers => [...new Set(numbers.filter(Boolean))]);
  let digits = 3;
  while (kinds.some(numbers => new Set(numbers.map(n => n.slice(-digits))).size < numbers.length)) digits++;
  return digits;
}

// lastDigits shortens a number for the diagram, which has little room. Different numbers stay different.
const lastDigits = ({digits}, number) => number.length > digits + 1 ? '…' + number.slice(-digits) : number;

// readTimeline parses the JSON lines of a run. Package timeline documents the format.
function readTimeline(text) {
  const timeline = {events: [], messages: [], connections: [], evidence: [], steps: new Map()};
  const lists = {
    event: timeline.events,
    message: timeline.messages,
    connection: timeline.connections,
    evidence: timeline.evidence,
  };

  for (const line of text.split('\n')) {
    if (line.trim() === '') continue;
    const [[type, value]] = Object.entries(JSON.parse(line));
    if (type === 'run') timeline.run = value;
    lists[type]?.push(value);
    if (type === 'event' || type === 'detail') {
      if (!timeline.steps.has(value.step)) timeline.steps.set(value.step, []);
      timeline.steps.get(value.step).push(value);
    }
  }

  timeline.clients = new Set(timeline.events.map(event => event.client).filter(Boolean));
  // The events of the fully recorded steps. Before these steps, a long run keeps only events relevant to the failure.
  timeline.complete = timeline.events.filter(event => event.step >= (timeline.run.excerpt?.first_step ?? 0));
  timeline.digits = distinguishingDigits(timeline);
  timeline.causal = timeline.events.filter(event => event.causal);
  // The numbers of the events that the failure cites, each with its own number, in the order of the run.
  const cited = new Set(timeline.evidence.map(item => item.event).filter(Boolean));
  timeline.badges = new Map([...cited].sort((a, b) => a - b).map((n, i) => [n, i + 1]));
  timeline.bands = bandsOf(timeline);
  return timeline;
}

// locksOf returns the locks that appear in events. There may be hundreds, so locks involved in the failure come first.
function locksOf({run, events, causal}) {
  const names = new Set([...causal, ...events].map(event => event.lock));
  return [...names].map(name => run.locks.find(lock => lock.name === name)).filter(Boolean);
}

// spanOf describes the range of steps and times covered by a list of events.
function spanOf(events) {
  const [first, last] = [events[0], events.at(-1)];
  return `steps ${first.step} to ${last.step}, ${seconds(first.at_ns)} to ${seconds(last.at_ns)}`;
}

// keepUnits prevents line breaks between a number and its unit.
const keepUnits = text => text.replace(/(\d) (m?s)\b/g, '$1\u00a0$2');

const lanesByTitle = new Map();

// laneOf returns the diagram lane for a client, node, lock or caller. The client argument is needed only for callers.
// Calls with the same arguments return the same object, so lanes can be used as map keys.
function laneOf(kind, name, client) {
  const title = kind === 'caller' ? `caller ${name} of client ${client}` : `${kind} ${name}`;
  if (!lanesByTitle.has(title)) lanesByTitle.set(title, {kind, name: String(name), client, title});
  return lanesByTitle.get(title);
}

const callerLane = event => laneOf('caller', event.caller, event.client);
const nodeKinds = /^(request|malformed|reply-(written|forged)|acquire-(queued|denied)|lock|grant-not|leader|node)/;

// positionOf returns an event's lane and, if the event has an arrow, the two lanes that the arrow connects.
function positionOf(event) {
  const client = event.client && laneOf('client', event.client);
  const node = event.node && laneOf('node', event.node);
  const caller = event.caller && callerLane(event);
  const lock = event.lock && laneOf('lock', event.lock);
  switch (event.kind) {
    case 'acquire-called': case 'release-called': case 'cancel-called': return {at: caller, from: caller, to: client};
    case 'outcome-reached': return caller ? {at: caller, from: client, to: caller} : {at: client};
    case 'lock-granted': case 'lock-freed': return {at: node, from: node, to: lock};
  }
  return {at: nodeKinds.test(event.kind) || !client ? node : client};
}

// laneOrder returns a sort key that follows the path of a request: callers, their client, nodes, locks.
function laneOrder({kind, name, client}) {
  if (kind === 'caller') return client * 1000 + +name;
  return {client: name * 1000 + 999, node: 1e6 + +name, lock: 2e6 + name.charCodeAt(0)}[kind];
}

// bandsOf returns the intervals to draw as vertical bands in the diagram. A band shows one of the following:
//
//   - a caller waiting for, holding or releasing a lock
//   - an open connection
//   - a node acting as leader
//   - a lock that the server considers held
//
// Each band starts and ends at an event number. The end is Infinity if the band is still open when the run ends.
function bandsOf(timeline) {
  const all = [];
  const open = new Map();
  const start = (key, kind, lane, event, more) => {
    const band = {kind, lane, from: event.n, to: Infinity, lock: event.lock, ...more};
    end(key, event);
    open.set(key, band);
    all.push(band);
  };

  const end = (key, event) => {
    const band = open.get(key);
    if (band) band.to = Math.min(band.to, event.n);
    open.delete(key);
  };

  const after = at => timeline.events.find(event => event.at_ns >= at)?.n ?? Infinity;
  for (const event of timeline.events) {
    const caller = callerLane(event);
    const token = '#' + event.token;
    switch (event.kind) {
      case 'acquire-called': start('wait ' + caller.title, 'waits', caller, event); break;
      case 'release-called':
        end(caller.title + token, event);
        start(event.operation + caller.title, 'releases', caller, event);
        break;
      case 'outcome-reached': {
        const waiting = open.get('wait ' + caller.title);
        end((event.operation === 'acquire' ? 'wait ' : event.operation) + caller.title, event);
        if (event.outcome === 'granted') {
          const to = after(event.at_ns + event.lease_ms * 1e6);
          start(caller.title + token, 'holds', caller, event, {to, lock: waiting?.lock, label: 'holds'});
        }
        break;
      }
      case 'lock-granted':
        start(event.lock + token, 'held', laneOf('lock', event.lock), event,
          {label: '#' + lastDigits(timeline, event.token)});
        break;
      case 'lock-freed': end(event.lock + token, event); break;
      case 'leader-changed':
        end('leader', event);
        if (event.node) start('leader', 'leads', laneOf('node', event.node), event, {label: 'leads'});
        break;
      case 'client-crashed': case 'client-stopped':
        for (const [key, band] of open) if (band.lane.client === event.client) end(key, event);
    }
  }

  const busy = new Map(); // (client, incarnation, slot) -> event that closed the slot's last connection
  for (const c of timeline.connections) {
    const lane = laneOf('client', c.client);
    const ended = c.ended || Infinity;
    const closed = c.closed || ended;
    const slotKey = slot => [c.client, c.incarnation, slot].join();
    let slot = 0;
    while (busy.get(slotKey(slot)) > c.dialled) slot++;
    busy.set(slotKey(slot), closed);
    if (c.dialled) all.push({kind: 'dials', lane, slot, from: c.dialled, to: c.opened || closed, name: c.number});
    if (c.opened || !c.dialled) all.push({kind: 'open', lane, slot, from: c.opened ?? 0, to: closed});
    if (closed < ended) all.push({kind: 'dials', lane, slot, from: closed, to: ended});
  }
  return placeSideBySide(all.sort((a, b) => a.from - b.from));
}

// placeSideBySide assigns a slot to each band, so that overlapping bands of one lane are drawn side by side.
function placeSideBySide(bands) {
  const last = new Map(); // (lane, slot) -> end of the slot's last band
  for (const band of bands) {
    band.slot ??= 0;
    if (!['holds', 'releases', 'held'].includes(band.kind)) continue;
    while (last.get(band.lane.title + band.slot) > band.from) band.slot++;
    if (band.slot > 0 && band.kind === 'held') { // the lock is granted twice
      band.overlapEnd = Math.min(band.to, last.get(band.lane.title + (band.slot - 1)));
    }
    last.set(band.lane.title + band.slot, band.to);
  }
  return bands;
}

// rowsOf returns the rows of the event list. Each row is a visible event, a collapsed group of hidden events, or a
// pause of 10 ms or more. A long run omits most of its early events, so an extra row marks where the full recording
// begins.
function rowsOf(timeline, shows) {
  const rows = [];
  let hidden = [];
  let before;
  const fold = next => {
    const elapsed = (next ?? hidden.at(-1))?.at_ns - (before ?? hidden[0])?.at_ns;
    if (hidden.length > 0) rows.push({hidden, elapsed, next});
    else if (next && elapsed >= 1e7) rows.push({pause: elapsed});
    hidden = [];
  };

  for (const event of timeline.events) {
    if (event === timeline.complete[0] && event.n > 1) {
      fold();
      rows.push({resumes: event.step});
      before = undefined;
    }
    if (!shows(event)) {
      hidden.push(event);
      continue;
    }
    fold(event);
    rows.push({event, starts: event.step !== before?.step});
    before = event;
  }
  fold();
  return rows;
}
