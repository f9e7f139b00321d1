// The page of a night: what fails first, then what was tried.

const night = JSON.parse(await data('night'));

// Faults in plain words, and how far a request is when they strike.
const faults = {
  'cancel': 'caller cancels',
  'close': 'client is closed',
  'client-crash': 'client crashes',
  'pause': 'process pauses',
  'clock-jump': 'clock jumps',
  'nemesis.step-down': 'leader steps down',
  'byzantine-reply': 'service sends a false reply',
  'nemesis.partition': 'node is cut off',
  'nemesis.reset': 'node resets its connections',
  'node-crash': 'node crashes',
  'net.reset': 'connection is reset',
  'net.close-reset': 'close becomes a reset',
  'net.black-hole': 'connection goes silent',
  'net.half-open': 'connection is half open',
  'net.stall': 'bytes are late',
  'net.stall-wrote': 'write stalls',
  'net.zero-window': 'no room to write',
  'net.trickle': 'bytes come one by one',
  'net.short-write': 'write is cut short',
  'net.write-error': 'write fails',
  'net.left-over': 'bytes come after the end',
};
const stages = ['unsent', 'writing', 'sent', 'queued', 'granted', 'releasing'];

const numbers = ['No', 'One', 'Two', 'Three', 'Four', 'Five', 'Six', 'Seven', 'Eight', 'Nine'];
const few = n => n >= 1e6 ? (n / 1e6).toPrecision(3) + ' M' : n >= 1e4 ? Math.round(n / 1e3) + 'k' : grouped(n);
const percent = (n, all) => Math.round(100 * n / all) + ' %';
const share = (n, all) => n === 0 ? 'none' : n * 10 > all ? percent(n, all) : `one in ${grouped(all / n)}`;
const bad = n => ({class: n > 0 ? 'bad' : ''});
const bar = (part, kind = '') => html('i', {class: 'bar ' + kind}, html('b', {style: `width:${100 * part}%`}));
const title = (text, more) => html('h2', text, html('small', ' ' + more));
const table = (heads, rows) => html('table',
  html('thead', html('tr', heads.map(head => html('th', {scope: 'col'}, head)))), html('tbody', rows));

function drawHeadline() {
  const {findings, worlds, failed, steps, operations, missing} = night, n = findings.length;
  const what = n === 1 ? 'One thing goes wrong.' : `${numbers[n] ?? n} things go wrong. Start with the first.`;
  return html('header',
    html('p.where', html('span', 'ticketsim'), html('span', count(worlds, 'world')),
      html('span', 'build ', html('b', night.build))),
    html('h1', n === 0 ? 'Nothing went wrong.' : what),
    html('p.rule', html('b', bad(failed), `${grouped(failed)} of ${grouped(worlds)} worlds`),
      ` fail: ${share(failed, worlds)}. ${few(steps)} steps, ${few(operations)} operations.`,
      missing?.length > 0 && html('b.bad', ` Never tried, and must be: ${missing.join(', ')}.`)));
}

function drawFinding(f, i) {
  const scenarios = Object.entries(f.scenarios).sort((a, b) => b[1] - a[1]), most = scenarios[0][1];
  const page = `page-${i}`, more = scenarios.length - 4;
  return html('li', {class: f.state},
    html('i.badge', i + 1),
    html('div',
      html('h2', hasData(page) ? button(f.title, async () => openPage(await data(page))) : f.title,
        f.state && html('em', f.state)),
      html('p.rule', f.rule),
      f.command && command(f.command)),
    html('p.figure', html('b', grouped(f.worlds)), f.worlds === 1 ? 'world' : 'worlds'),
    html('p.figure', html('b', grouped(f.steps)), 'steps, the shortest'),
    html('ul',
      scenarios.slice(0, 4).map(([name, n]) => html('li', html('span', name), bar(n / most, 'bad'), grouped(n))),
      more > 0 && html('li', `and ${count(more, 'more scenario')}`)));
}

function drawScenarios() {
  const rate = s => s.failed / s.worlds, most = Math.max(...night.scenarios.map(rate)) || 1;
  const rows = night.scenarios.sort((a, b) => rate(b) - rate(a)).map(s => html('tr',
    html('th', {scope: 'row'}, s.name),
    html('td', grouped(s.worlds)),
    html('td', bad(s.failed), grouped(s.failed)),
    html('td', {title: share(s.failed, s.worlds)}, bar(rate(s) / most, 'bad'))));
  return html('section', title('Scenarios', 'the one that fails most first'),
    table(['scenario', 'worlds', 'failed', 'share'], rows));
}

// drawFaults colours each cell by the logarithm of its count.
function drawFaults() {
  const counts = Object.keys(faults).map(fault => stages.map(stage => night.counters[`stage/${fault}/${stage}`] ?? 0));
  const most = Math.log(1 + Math.max(1, ...counts.flat()));
  const heat = n => `--heat:${Math.round(62 * Math.log(1 + n) / most)}%`;
  const cell = n => html('td', {title: grouped(n), style: heat(n)}, few(n));
  const rows = Object.entries(faults).map(([fault, name], i) =>
    html('tr', html('th', {scope: 'row', title: fault}, name), counts[i].map(cell)));
  return html('section.heat', title('When faults struck', 'how far a request was then'),
    table(['fault', ...stages], rows));
}

function drawRules() {
  const rules = Object.entries(night.counters).filter(([name]) => /^[a-z-]+\/[a-z-]+$/.test(name));
  const most = Math.log(1 + Math.max(1, ...rules.map(([, n]) => n)));
  return html('section', title('Rules put to the test', 'the rarest first, on a logarithmic scale'),
    html('ul.rules', rules.sort((a, b) => a[1] - b[1]).map(([name, n]) => {
      const [rule, branch] = name.split('/'), missing = night.missing?.includes(name);
      return html('li', {title: name, ...bad(missing)},
        html('span', rule, ' ', html('small', branch)), bar(Math.log(1 + n) / most), grouped(n));
    })));
}

// drawNights draws a line for each night: how many worlds ran, and what share of them failed.
function drawNights() {
  const nights = night.nights ?? [], rate = n => n.failed / n.worlds || 0;
  if (nights.length < 2) return '';
  const most = Math.max(1, ...nights.map(n => n.worlds)), worst = Math.max(...nights.map(rate)) || 1;
  const rows = nights.toReversed().map(n => html('tr',
    html('th', {scope: 'row'}, new Date(n.began * 1000).toISOString().slice(0, 16).replace('T', ' ')),
    html('td', grouped(n.worlds)), html('td', bar(n.worlds / most)),
    html('td', bad(n.failed), grouped(n.failed)), html('td', bar(rate(n) / worst, 'bad')),
    html('td', n.findings)));
  return html('section', {id: 'nights'}, title('Nights', 'the last one first'),
    table(['began', 'worlds', '', 'failed', '', 'findings'], rows));
}

fill(document.getElementById('night-page'),
  drawHeadline(),
  html('ol.findings', night.findings.map(drawFinding)),
  drawNights(),
  html('div.halves', drawScenarios(), drawFaults()),
  drawRules());
