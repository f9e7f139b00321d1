// The page of one failing run. It shows one run at a time: the shortest that fails alike, or the run as it was.

const stories = await Promise.all(['short', 'whole'].filter(hasData).map(async id => readStory(id, await data(id))));
const states = JSON.parse(await data('states')) ?? {}; // of the first run, by step
const picture = await data('history'); // a page that Porcupine drew
const part = id => document.getElementById(id);
const turning = 'From here on, most runs that begin like this one fail in the same way.';
const bounded = ['own-capacity', 'lane-end', 'lane', 'held-grant']; // rules of tables that can be full
const short = 40; // events of a run that needs no strip and no filters
const tiny = 20; // events of a run that is shown whole, with grey lines for what did not lead to the failure

// page is what the page shows now.
const page = {
  story: stories[0],
  view: undefined, // one of viewsOf(story)
  opened: new Set(), // events that were folded
  current: 0, // event
  rows: [],
  diagram: undefined,
};

const idOf = n => `${page.story.id}-${n}`;
const itemOf = n => document.getElementById(idOf(n));
const lastFact = story => Math.max(0, ...story.facts.map(fact => fact.event ?? 0)) || story.events.length;

// viewsOf are the filters of a run, from what led to the failure to everything.
function viewsOf(story) {
  const views = [{name: `everything: ${count(story.events.length, 'event')}`, shows: () => true}];
  if (story.events.length > short) {
    const locks = story.run.locks.filter(lock => story.events.some(event => event.lock === lock.name));
    views.unshift(
      ...locks.map(({name}) => ({name: 'lock ' + name, shows: event => event.lock === name})),
      ...[...story.clients].sort().map(name => ({name: 'client ' + name, shows: event => event.client === name})));
  }
  if (story.led.length > 0) {
    views.unshift({name: `what led to it: ${count(story.led.length, 'event')}`, shows: event => event.led});
  }
  return views;
}

// drawFacts sets off what a fact begins with: who did it, or who asks for it. The words that differ are bold.
function drawFacts(story) {
  const {facts, events} = story;
  const beginning = /^(the (?:client|protocol) [^:]*:|from here on) (.*)$/s;
  const parts = facts.map(({text}) => text.match(beginning)?.slice(1) ?? ['', text]);
  return parts.map(([who, what], i) => {
    const n = facts[i].event, step = n && html('a', {href: '#' + idOf(n)}, `step ${events[n - 1].step}`);
    if (who === 'from here on') {
      return html('p', badge(i + 1), html('div', html('b', 'from ', step, ' on'), html('span', contrast(story, what))));
    }
    const other = parts.find(part => part !== parts[i] && part[0].endsWith(':'))?.[1];
    return html('p', n && badge(i + 1),
      html('div', who && html('b', who.replace(':', '')), html('span', compare(story, what, other), ' ', step)));
  });
}

// compare is a text with the words in bold that another one has not, if the two are alike.
function compare(story, text, other) {
  const words = tidy(story, text).split(/(?= )/), others = new Set(tidy(story, other || text).split(/(?= )/));
  const alike = words.filter(word => others.has(word)).length >= words.length / 2;
  return words.map(word => alike && !others.has(word) ? html('strong', word) : word);
}

// contrast puts what the client and the specification remember on a line each.
function contrast(story, text) {
  const [one, two] = text.split('; ');
  return [html('span', compare(story, one, two)), html('span', compare(story, two, one))];
}

const badge = number => html('i.badge', {title: `fact ${number}`}, number);

function drawHeader() {
  const {run} = page.story;
  const broken = run.verdict === 'assumption' ? 'broken assumption ' : run.verdict + ' of ';
  fill(document.querySelector('header'),
    html('p.where',
      ['ticketsim', `seed ${run.seed}`, `scenario ${run.scenario}`].map(text => html('span', text)),
      run.property && html('span', broken, html('b', run.property))),
    html('h1', brief(page.story, run.title ?? 'This run passes.')),
    run.rule ? html('p.rule', 'Broken rule: ', html('b', run.rule), '. ', run.rule_text) :
      run.demands && html('p.rule', html('b', 'The rule: '), run.demands),
    html('div.facts',
      drawFacts(page.story),
      run.command && command(run.command)));
}

function drawViews() {
  const other = stories.find(story => story !== page.story);
  const choose = view => () => {
    page.view = view;
    page.opened.clear();
    drawViews();
    drawLines();
  };
  const change = () => {
    show(other);
    select(page.current);
  };
  const name = other === stories[0] ? 'the shortest run that fails alike' : 'the run as it was';
  fill(part('views'), html('span', 'Show'),
    viewsOf(page.story).map(view =>
      button(view.name, choose(view), {'aria-pressed': String(view.name === page.view.name)})),
    html('span.others',
      picture && button('the history, drawn by Porcupine', () => openPage(picture)),
      other && button(`${name}: ${count(other.events.length, 'event')}`, change)));
}

// drawLines draws the list of events, and the diagram beside it.
function drawLines() {
  const {story, view, opened} = page, list = part('lines');
  page.diagram?.remove();
  page.rows = rowsOf(story, event => view.shows(event) || opened.has(event.n));
  const lanes = lanesOf(story, page.rows), places = placeLanes(lanes, list.clientWidth);
  const turn = story.odds.find(odds => odds.turn)?.step;
  const items = page.rows.map(row => (row.item = drawRow(row, turn))), blocks = [];
  for (let i = 0; i < items.length; i += 100) blocks.push(html('ol', items.slice(i, i + 100)));
  list.classList.toggle('dense', items.length > 1000);
  list.style.setProperty('--diagram', places.width + 'px');
  fill(list, blocks);
  fill(part('lanes'), drawHeads(story, lanes, places));
  page.diagram = new Diagram(story, page.rows, places, list);
  mark(page.current);
}

function drawRow(row, turn) {
  if (row.pause) return html('li.pause', span(row.pause) + ' later');
  if (row.hidden) return drawFold(row);
  const {event, starts} = row, {story} = page, numbers = story.badges.get(event.n) ?? [];
  const item = html('li.line', {id: idOf(event.n), tabindex: -1},
    html('a', {href: '#' + idOf(event.n), tabindex: -1, title: 'link to this event'}, starts ? event.step : '#'),
    numbers.map(badge), html('span', brief(story, event.text, event.message, numbers.length > 0)),
    ['asked', 'apart'].includes(event.kind) && html('small', tablesAfter(event)),
    starts && event.step === turn && html('em', {title: turning}, 'decides'));
  item.classList.toggle('starts', starts);
  item.classList.toggle('fact', numbers.length > 0);
  item.classList.toggle('asked', event.kind === 'asked');
  item.classList.toggle('fault', event.fault !== undefined);
  item.classList.toggle('aside', !event.led && story.led.length > 0);
  return item;
}

// tablesAfter says how full the tables of the specification of a client are after an event, if that matters: one of them
// has one free place at most.
function tablesAfter({step, client}) {
  if (page.story !== stories[0] || !bounded.includes(page.story.run.rule)) return '';
  const [, tables] = states[step]?.match(RegExp(`^client ${client} .*\n  the tables of the specification: (.*)`, 'm')) ?? [];
  const full = [...tables?.matchAll(/(\d+) of (\d+)/g) ?? []].some(([, used, most]) => used > 0 && most - used <= 1);
  return full ? ` The tables of the specification then: ${tables}.` : '';
}

// drawFold draws a fold. A small one is only a mark in the margin.
function drawFold(row) {
  const name = count(row.hidden.length, 'more event') + (row.lasts >= 1e6 ? ', ' + span(row.lasts) : '');
  const few = row.hidden.length < 3 && row.next && !(row.lasts >= 1e7);
  return html(few ? 'li.fold.few' : 'li.fold',
    button(few ? '⋮' : name, () => unfold(row), {title: name, 'aria-label': name}));
}

// unfold shows the 12 nearest events of a fold. The line after them stays where it is in the window.
function unfold({hidden, next}) {
  const near = next ? hidden.slice(-12) : hidden.slice(0, 12);
  const top = () => itemOf(next?.n)?.getBoundingClientRect().top ?? 0, before = top();
  for (const event of near) page.opened.add(event.n);
  drawLines();
  scrollBy(0, top() - before);
  select(next ? near.at(-1).n : near[0].n);
}

// mark marks the current event and says more about it in the panel.
function mark(n) {
  const {story} = page, event = story.events[n - 1], item = itemOf(n);
  const before = document.querySelector('[aria-current]');
  before?.removeAttribute('aria-current');
  before?.setAttribute('tabindex', -1);
  if (!event) return;
  page.current = n;
  item?.setAttribute('aria-current', 'true');
  item?.setAttribute('tabindex', 0);
  const state = story === stories[0] && states[event.step], name = 'The state of everything after it';
  fill(part('step'),
    html('h2', `Step ${event.step}`, html('small', ' at ' + seconds(event.at_ns))),
    html('ul', story.steps.get(event.step).map(line => html(line === event ? 'li.this' : 'li', line.text))),
    state ? html('details', html('summary', name), html('pre', state)) :
      story.run.command && [html('p', name + ':'), command(`${story.run.command} --at ${event.step}`)]);
}

// select goes to an event. If it is folded, its surroundings are shown. The address names it soon after.
function select(n) {
  const {story} = page;
  if (!story.events[n - 1]) return;
  if (!itemOf(n)) {
    for (const near of story.events.slice(Math.max(0, n - 4), n + 3)) page.opened.add(near.n);
    drawLines();
  }
  mark(n);
  itemOf(n).focus({preventScroll: true});
  itemOf(n).scrollIntoView({block: 'nearest'});
  clearTimeout(page.address);
  page.address = setTimeout(() => history.replaceState(null, '', '#' + idOf(n)), 200);
}

// causeOf and effectOf follow a message first, and then what led to what.
const messageOf = event => page.story.messages[event.message - 1];

function causeOf(event) {
  const message = messageOf(event);
  return message?.read === event.n ? message.sent : event.because?.at(-1);
}

function effectOf(event) {
  const message = messageOf(event);
  if (message?.sent === event.n && message.read) return message.read;
  const effects = page.story.events.filter(other => other.because?.includes(event.n));
  return (effects.find(other => other.led) ?? effects[0])?.n;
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

// show shows one of the runs.
function show(story) {
  page.story = story;
  page.opened.clear();
  page.view = viewsOf(story).at(story.events.length > tiny ? 0 : -1);
  page.current = lastFact(story);
  // If no event shows any fact, the run has nothing to do with the failure.
  document.body.classList.toggle('alone', story.facts.length > 0 && story.badges.size === 0);
  drawHeader();
  drawOverview();
  drawViews();
  drawLines();
}

function drawOverview() {
  const {story} = page, strip = part('strip');
  fill(strip, story.events.length > short && drawStrip(story, strip.clientWidth, select));
}

// follow goes to the event that the address names.
function follow() {
  const [, id, n] = location.hash.match(/^#(\w+)-(\d+)$/) ?? [], story = stories.find(story => story.id === id);
  if (!story) return;
  if (story !== page.story) show(story);
  select(+n);
}

function drawLegend() {
  const message = (fate, origin) => svg('svg', {width: 64, height: 16}, drawMessage({fate, origin}, -4, 8, 66, 8));
  const band = kind => svg('svg', {width: 16, height: 16}, drawBand(stories[0], {kind, slot: 0}, 8, 1, 15, 30));
  const shapes = [
    [message('read'), 'arrived'],
    [message('lost'), 'lost'],
    [message('late'), 'came too late'],
    [message('read', 'forged'), 'forged'],
    [message('under way'), 'still under way'],
    ...Object.entries({waits: 'waits', holds: 'holds', returns: 'gives back', leads: 'leads', open: 'connection',
      dials: 'not open'})
      .map(([kind, name]) => [band(kind), name]),
  ];
  const names = new Map(stories.flatMap(story => [...story.run.locks, ...story.run.legend ?? []])
    .filter(({name, whole}) => name !== whole).map(({name, whole}) => [name, whole]));
  const key = name => html('kbd', name);
  fill(part('legend'),
    html('div.shapes.lock0', shapes.map(([shape, name]) => html('span', shape, name))),
    html('p', key('↑'), key('↓'), ' step ', key('←'), key('→'), ' cause, effect'),
    names.size > 0 && html('details', html('summary', 'Names in full'),
      html('dl', [...names].map(([name, whole]) => [html('dt', name), html('dd', whole)]))));
}

// eventAt is the event of the line that a mouse points at.
const eventAt = mouse => mouse.target.closest('li.line')?.id.split('-')[1];

addEventListener('keydown', pressKey);
addEventListener('hashchange', follow);
addEventListener('beforeprint', () => page.diagram.drawAll());
part('lines').addEventListener('click', click => {
  if (eventAt(click) && getSelection().isCollapsed) select(+eventAt(click));
});
part('lines').addEventListener('pointermove', move => {
  const moved = move.movementX || move.movementY; // if only the page moved, the keys did that
  if (eventAt(move) && move.pointerType === 'mouse' && moved) mark(+eventAt(move));
});

drawLegend();
show(stories[0]);
follow();
document.fonts.ready.then(drawLines);

// The diagram is drawn again when the lines have another width.
let width = part('lines').clientWidth;
new ResizeObserver(() => {
  if (part('lines').clientWidth === width) return;
  width = part('lines').clientWidth;
  drawOverview();
  drawLines();
}).observe(part('lines'));
