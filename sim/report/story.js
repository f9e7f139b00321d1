// What a run means for its picture: who takes part, what lasts, and which lines are shown.

// readStory reads the JSON lines of a run, in the format of package story.
function readStory(id, text) {
  const story = {id, events: [], messages: [], connections: [], facts: [], odds: [], steps: new Map()};
  const lists = {event: story.events, message: story.messages, connection: story.connections, fact: story.facts,
    odds: story.odds};
  for (const line of text.split('\n')) {
    if (line.trim() === '') continue;
    const [[what, value]] = Object.entries(JSON.parse(line));
    if (what === 'run') story.run = value;
    lists[what]?.push(value);
    if (what === 'event' || what === 'detail') {
      if (!story.steps.has(value.step)) story.steps.set(value.step, []);
      story.steps.get(value.step).push(value);
    }
  }
  const turn = story.odds.findIndex(odds => odds.turn), after = story.odds[turn];
  const decisive = turn > 0 && after.step < story.run.step &&
    after.failures - story.odds[turn - 1].failures >= after.worlds / 2;
  if (!decisive) story.odds = []; // they say nothing that the failure itself does not
  story.clients = new Set(story.events.map(event => event.client).filter(Boolean));
  story.led = story.events.filter(event => event.led);
  story.badges = new Map(); // by event: the numbers of the facts that it shows
  story.facts.forEach(({event}, i) => {
    if (event) story.badges.set(event, [...story.badges.get(event) ?? [], i + 1]);
  });
  story.bands = bandsOf(story);
  return story;
}

// brief is a text without what the diagram shows beside it, or what only an expert needs: the panel has the whole one.
// A fact keeps all that can differ.
function brief(story, text, isMessage, isFact) {
  const short = text.replace(isFact ? /, owner [^",]*/g : /, owner [^"]*(?=")/g, '');
  return tidy(story, isMessage ? short.replace(/ \([^()]*\)$/, '') : short); // without its fate
}

// tidy leaves out the number of a client that is the only one, and ends no line between a number and its unit.
function tidy(story, text) {
  const short = text.replace(/(\d) (m?s)\b/g, '$1\u00a0$2');
  return story.clients.size === 1 ? short.replace(/ of client \d+/g, '') : short;
}

const callerLane = event => `caller ${event.caller} of client ${event.client}`;
const nodeKinds = /^(request|malformed|reply-(written|forged)|acquire-(queued|denied)|lock|grant-not|leader|node)/;

// placeOf says in which lane an event happens, and whom the small arrow beside it connects.
function placeOf(event) {
  const client = event.client && 'client ' + event.client, node = event.node && 'node ' + event.node;
  const caller = event.caller && callerLane(event), lock = event.lock && 'lock ' + event.lock;
  switch (event.kind) {
    case 'acquire-called': case 'release-called': case 'cancel-called': return {at: caller, from: caller, to: client};
    case 'outcome-reached': return caller ? {at: caller, from: client, to: caller} : {at: client};
    case 'lock-granted': case 'lock-freed': return {at: node, from: node, to: lock};
  }
  return {at: nodeKinds.test(event.kind) || !client ? node : client};
}

// laneOrder sorts lanes as a request goes: callers, their client, nodes, locks.
function laneOrder(lane) {
  const [kind, name, , , client] = lane.split(' ');
  if (kind === 'caller') return client * 1000 + +name;
  return {client: name * 1000 + 999, node: 1e6 + +name, lock: 2e6 + lane.charCodeAt(5)}[kind];
}

// bandsOf are the things that last: who waits, holds and gives back, which connections are open, who leads, and what
// the service has granted. Each goes from one event to another; Infinity: it outlasts the run.
function bandsOf(story) {
  const all = [], open = new Map();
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
  const names = new Map((story.run.legend ?? []).map(({name, whole}) => [whole, name]));
  const nameOf = token => names.get(token) ?? token;
  const after = at => story.events.find(event => event.at_ns >= at)?.n ?? Infinity;
  for (const event of story.events) {
    const caller = callerLane(event), token = '#' + event.token;
    switch (event.kind) {
      case 'acquire-called': start('wait ' + caller, 'waits', caller, event); break;
      case 'release-called':
        end(caller + token, event);
        start(event.operation + caller, 'returns', caller, event);
        break;
      case 'outcome-reached': {
        const asked = open.get('wait ' + caller);
        end((event.operation === 'acquire' ? 'wait ' : event.operation) + caller, event);
        if (event.outcome === 'granted') {
          const to = after(event.at_ns + event.lease_ms * 1e6);
          start(caller + token, 'holds', caller, event, {to, lock: asked?.lock, label: 'holds'});
        }
        break;
      }
      case 'lock-granted':
        start(event.lock + token, 'held', 'lock ' + event.lock, event, {label: '#' + nameOf(event.token)});
        break;
      case 'lock-freed': end(event.lock + token, event); break;
      case 'leader-changed':
        end('leader', event);
        if (event.node) start('leader', 'leads', 'node ' + event.node, event, {label: 'leads'});
        break;
      case 'client-crashed':
        for (const [key, band] of open) if (band.lane.endsWith('client ' + event.client)) end(key, event);
    }
  }
  for (const c of story.connections) {
    const lane = 'client ' + c.client, ended = c.ended || Infinity, closed = c.closed || ended;
    all.push({kind: 'dials', lane, from: c.dialled, to: c.opened || closed, name: c.number});
    if (c.opened) all.push({kind: 'open', lane, from: c.opened, to: closed});
    if (closed < ended) all.push({kind: 'dials', lane, from: closed, to: ended});
  }
  return placeSideBySide(all.sort((a, b) => a.from - b.from));
}

// placeSideBySide gives a slot to each band, so that two that hold at once in one lane stand beside each other.
function placeSideBySide(bands) {
  const last = new Map(); // by lane and slot: where the last band ends
  for (const band of bands) {
    band.slot = 0;
    if (!['holds', 'returns', 'held'].includes(band.kind)) continue;
    while (last.get(band.lane + band.slot) > band.from) band.slot++;
    if (band.slot > 0 && band.kind === 'held') { // until then the lock is granted twice
      band.both = Math.min(band.to, last.get(band.lane + (band.slot - 1)));
    }
    last.set(band.lane + band.slot, band.to);
  }
  return bands;
}

// rowsOf are the lines of a view: events, folds of those that are hidden, and pauses.
function rowsOf(story, shows) {
  const rows = [];
  let hidden = [], before;
  const fold = next => {
    const lasts = (next ?? hidden.at(-1))?.at_ns - (before ?? hidden[0])?.at_ns;
    if (hidden.length > 0) rows.push({hidden, lasts, next});
    else if (next && lasts >= 1e7) rows.push({pause: lasts});
    hidden = [];
  };
  for (const event of story.events) {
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
