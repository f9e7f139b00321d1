// The run page. It shows the timeline of one run.

const timeline = readTimeline(await data('timeline'));
const names = JSON.parse(await data('names')); // what identifies the run, such as its seed and scenario
const summary = JSON.parse(await data('summary'));
const visualization = await data('history'); // Porcupine's visualization, as an HTML document
const plot = JSON.parse(await data('plot')); // latency plot, or null
const byId = id => document.getElementById(id);
const shortRun = 40; // runs with at most this many events have no overview strip and no lock or client filters

// page is the state of the user interface.
const page = {
  view: undefined, // one of views
  opened: new Set(), // numbers of the events that the user expanded
  current: 0, // number of the current event
  rows: [],
  diagram: undefined,
};

const idOf = n => `event-${n}`;
const itemOf = n => document.getElementById(idOf(n));
const lastEvidence = ({evidence, events}) => Math.max(0, ...evidence.map(item => item.event ?? 0)) || events.length;

// makeViews returns the event filters. The page opens with the first, which shows the same events as the terminal.
function makeViews() {
  const {excerpt} = timeline.run;
  const all = excerpt ? `steps ${excerpt.first_step} to ${excerpt.last_step}` : 'everything';
  const views = [{name: `${all}: ${count(timeline.events.length, 'event')}`, shows: () => true}];
  if (timeline.events.length > shortRun) {
    const locks = locksOf(timeline).slice(0, 12);
    views.unshift(
      ...locks.map(({name}) => ({name: 'lock ' + name, shows: event => event.lock === name})),
      ...[...timeline.clients].sort().map(name => ({name: 'client ' + name, shows: event => event.client === name})));
  }
  const shown = timeline.events.filter(event => event.shown).length;
  if (shown > 0) views.unshift({name: `main events: ${grouped(shown)}`, shows: event => event.shown});
  return views;
}

const views = makeViews();

// drawCited draws a link to each event that the failure cites.
function drawCited({badges, events}) {
  const link = ([n, number]) => html('a', {href: '#' + idOf(n)}, badge(number), `step ${events[n - 1].step}`);
  return badges.size > 0 && html('p.links', [...badges].map(link));
}

const badge = number => html('i.badge', {title: `evidence ${number}`}, number);

function drawHeader() {
  const {run} = timeline;
  const verdict = {assumption: 'broken assumption: '}[run.verdict] ?? run.verdict + ': ';
  fill(document.querySelector('header'),
    html('p.where',
      ['ticketsim', ...names].map(text => html('span', text)),
      run.client && html('span', `client ${run.client}`),
      run.driver && html('span', `driver ${run.driver}`),
      run.property && html('span', verdict, html('b', run.property))),
    html('h1', {class: run.verdict === 'pass' ? 'passed' : 'failed'}, keepUnits(run.title ?? 'This run passes.')),
    html('div.evidence', run.explanation?.map(line => html('p', keepUnits(line))), drawCited(timeline)),
    run.statement && html('p.rule', html('b', `Rule ${run.property}: `), run.statement),
    run.command && command(run.command),
    html('details.tested', html('summary', 'What this run tested, and its parameters'),
      drawSummary(summary)));
}

function drawViews() {
  const choose = view => () => {
    page.view = view;
    page.opened.clear();
    drawViews();
    drawLines();
  };

  fill(byId('views'), html('span', 'Show'),
    views.map(view => button(view.name, choose(view), {'aria-pressed': String(view === page.view)})),
    html('span.others', visualization && button('the history in Porcupine', () => openPage(visualization))));
}

// drawLines draws the event list and the sequence diagram beside it.
function drawLines() {
  const {view, opened} = page;
  const list = byId('lines');
  page.diagram?.remove();
  page.rows = rowsOf(timeline, event => view.shows(event) || opened.has(event.n));
  page.rows = withLog(page.rows, timeline, view.shows);
  const lanes = lanesOf(timeline, page.rows);
  const digits = Math.max(2, String(timeline.run.steps).length);
  const layout = placeLanes(lanes, list.clientWidth, digits);
  const items = page.rows.map(row => (row.item = drawRow(row)));
  const blocks = [];
  for (let i = 0; i < items.length; i += 100) blocks.push(html('ol', items.slice(i, i + 100)));
  list.classList.toggle('dense', items.length > 1000);
  list.style.setProperty('--diagram', layout.width + 'px');
  list.style.setProperty('--digits', digits);
  fill(list, blocks);
  const shown = page.rows.filter(row => row.event).map(row => row.event);
  fill(byId('span'), shown.length > 0 && [html('b', 'Diagram of the run: '), spanOf(shown)]);
  fill(byId('lanes'), drawHeads(timeline, lanes, layout));
  page.diagram = new Diagram(timeline, page.rows, layout, list);
  mark(page.current);
}

function drawRow(row) {
  if (row.pause) return html('li.pause', duration(row.pause) + ' later');
  if (row.resumes) return html('li.pause', `before step ${row.resumes}, only the failure's causes are shown`);
  if (row.hidden) return drawFold(row);
  if (row.log) return drawLog(row.log);
  const {event, starts} = row;
  const number = timeline.badges.get(event.n);

  const item = html('li.line', {id: idOf(event.n), tabindex: -1},
    html('a', {href: '#' + idOf(event.n), tabindex: -1, title: 'link to this event'}, starts ? event.step : '#'),
    number && badge(number), html('span', keepUnits(event.brief)));
  item.classList.toggle('starts', starts);
  item.classList.toggle('cited', number !== undefined);
  item.classList.toggle('want', event.kind === 'want');
  item.classList.toggle('fault', event.fault !== undefined);
  item.classList.toggle('aside', !event.causal && timeline.causal.length > 0);
  return item;
}

// drawFold draws a button that expands a group of hidden events. A small group gets only a mark in the margin.
function drawFold(row) {
  const name = count(row.hidden.length, 'more event') + (row.elapsed >= 1e6 ? ', ' + duration(row.elapsed) : '');
  const few = row.hidden.length < 3 && row.next && !(row.elapsed >= 1e7);
  return html(few ? 'li.fold.few' : 'li.fold',
    button(few ? '⋮' : name, () => unfold(row), {title: name, 'aria-label': name}));
}

// unfold reveals up to 12 hidden events and scrolls so that the following row stays in place.
function unfold({hidden, next}) {
  const near = next ? hidden.slice(-12) : hidden.slice(0, 12);
  const top = () => itemOf(next?.n)?.getBoundingClientRect().top ?? 0;
  const before = top();
  for (const event of near) page.opened.add(event.n);
  drawLines();
  scrollBy(0, top() - before);
  select(next ? near.at(-1).n : near[0].n);
}

// mark makes event n the current one and shows its step in the side panel.
function mark(n) {
  const event = timeline.events[n - 1];
  const item = itemOf(n);
  const before = document.querySelector('[aria-current]');
  before?.removeAttribute('aria-current');
  before?.setAttribute('tabindex', -1);
  if (!event) return;
  page.current = n;
  item?.setAttribute('aria-current', 'true');
  item?.setAttribute('tabindex', 0);
  fill(byId('step'),
    html('h2', `Step ${event.step}`, html('small', ' at ' + seconds(event.at_ns))),
    html('ul', timeline.steps.get(event.step).map(line => html(line === event ? 'li.this' : 'li', line.text))));
}

// select moves the focus to event n. If the event is hidden, it is revealed along with its neighbors. select also
// updates the URL, but debounces the update because browsers rate-limit the History API.
function select(n) {
  if (!timeline.events[n - 1]) return;
  if (!itemOf(n)) {
    for (const near of timeline.events.slice(Math.max(0, n - 4), n + 3)) page.opened.add(near.n);
    drawLines();
  }
  mark(n);
  itemOf(n).focus({preventScroll: true});
  itemOf(n).scrollIntoView({block: 'nearest'});
  clearTimeout(page.hashTimer);
  page.hashTimer = setTimeout(() => history.replaceState(null, '', '#' + idOf(n)), 200);
}

// causeOf and effectOf follow the event's message if it has one, and otherwise its causal links.
const messageOf = event => timeline.messages[event.message - 1];

function causeOf(event) {
  const message = messageOf(event);
  return message?.read === event.n ? message.sent : event.causes?.at(-1);
}

function effectOf(event) {
  const message = messageOf(event);
  if (message?.sent === event.n && message.read) return message.read;
  const effects = timeline.events.filter(other => other.causes?.includes(event.n));
  return (effects.find(other => other.causal) ?? effects[0])?.n;
}

function pressKey(press) {
  if (press.ctrlKey || press.altKey || press.metaKey || press.shiftKey) return;
  const shown = page.rows.filter(row => row.event).map(row => row.event);
  const at = shown.findIndex(event => event.n === page.current);
  const keys = {
    ArrowUp: () => shown[at - 1]?.n,
    ArrowDown: () => shown[at + 1]?.n,
    ArrowLeft: () => causeOf(shown[at]),
    ArrowRight: () => effectOf(shown[at]),
  };
  if (!keys[press.key] || at < 0) return;
  press.preventDefault();
  select(keys[press.key]());
}

function drawOverview() {
  const strip = byId('strip');
  const zoomed = timeline.run.excerpt && timeline.complete;
  fill(byId('latency'), plot && drawPlot(plot, timeline.run.steps, zoomed, strip.clientWidth));
  fill(strip, timeline.complete.length > shortRun && [
    html('p.caption', html('b', 'Overview of the run: '), spanOf(timeline.complete),
      '; events are evenly spaced, so time is not to scale'),
    drawStrip(timeline, strip.clientWidth, select)]);
}

// follow selects the event identified by the URL fragment.
function follow() {
  const [, n] = location.hash.match(/^#event-(\d+)$/) ?? [];
  if (n) select(+n);
}

function drawLegend() {
  const message = (fate, origin) => svg('svg', {width: 64, height: 16},
    drawMessage(timeline, {fate, origin}, -4, 8, 66, 8));
  const band = kind => svg('svg', {width: 16, height: 16}, drawBand(timeline, {kind, slot: 0}, 8, 1, 15, 30));
  const shapes = [
    [message('read'), 'arrived'],
    [message('lost'), 'lost'],
    [message('late'), 'arrived late'],
    [message('read', 'forged'), 'forged'],
    [message('in flight'), 'still in flight'],
    ...Object.entries({waits: 'waits', holds: 'holds', releases: 'releases', leads: 'leads', open: 'connection',
      dials: 'not open'})
      .map(([kind, name]) => [band(kind), name]),
  ];
  const fullNames = new Map(timeline.run.locks
    .filter(({name, full}) => name !== full).map(({name, full, quoted}) => [name, quoted ?? full]));
  const key = name => html('kbd', name);
  fill(byId('legend'),
    html('div.shapes.lock0', shapes.map(([shape, name]) => html('span', shape, name))),
    html('p', key('↑'), key('↓'), ' step ', key('←'), key('→'), ' cause, effect'),
    fullNames.size > 0 && html('details', html('summary', 'Full names'),
      html('dl', [...fullNames].map(([name, full]) => [html('dt', name), html('dd', full)]))));
}

// eventAt returns the number of the event under the pointer, as a string, or undefined.
const eventAt = mouse => mouse.target.closest('li.line')?.id.split('-')[1];

addEventListener('keydown', pressKey);
addEventListener('hashchange', follow);
addEventListener('beforeprint', () => page.diagram.drawAll());
byId('lines').addEventListener('click', click => {
  if (eventAt(click) && getSelection().isCollapsed) select(+eventAt(click));
});
byId('lines').addEventListener('pointermove', move => {
  const moved = move.movementX || move.movementY; // scrolling by keyboard fires this event too
  if (eventAt(move) && move.pointerType === 'mouse' && moved) mark(+eventAt(move));
});

drawLegend();
page.view = views[0];
page.current = lastEvidence(timeline);
drawHeader();
drawOverview();
drawViews();
drawLines();
follow();
document.fonts.ready.then(drawLines);

// Redraw when the width changes.
let width = byId('lines').clientWidth;
new ResizeObserver(() => {
  if (byId('lines').clientWidth === width) return;
  width = byId('lines').clientWidth;
  drawOverview();
  drawLines();
}).observe(byId('lines'));
