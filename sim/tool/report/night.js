// The sweep report page. It shows the findings, followed by coverage.

const night = JSON.parse(await data('night'));
const probes = night.total.probes ?? {};

// The heat map has one row per fault and one column per request stage.
const faults = {
  'caller.cancel': 'caller cancels',
  'close': 'client is closed',
  'nemesis.restart-client': 'client crashes',
  'nemesis.pause-client': 'client pauses',
  'nemesis.pause-node': 'node pauses',
  'nemesis.clock-jump': 'clock jumps',
  'nemesis.step-down': 'leader steps down',
  'byzantine-reply': 'server forges a reply',
  'nemesis.partition': 'node is partitioned',
  'nemesis.reset': 'node resets its connections',
  'nemesis.crash': 'node crashes',
  'net.reset': 'connection is reset',
  'net.close-reset': 'close becomes a reset',
  'net.black-hole': 'connection goes silent',
  'net.half-open': 'connection is half open',
  'net.stall': 'bytes are delayed',
  'net.stall-wrote': 'write stalls',
  'net.zero-window': 'send window is full',
  'net.trickle': 'bytes arrive one by one',
  'net.short-write': 'write is cut short',
  'net.write-error': 'write fails',
  'net.left-over': 'bytes arrive after close',
};
const stages = ['unsent', 'writing', 'sent', 'queued', 'granted', 'releasing'];

const compact = n => n >= 1e6 ? (n / 1e6).toPrecision(3) + ' M' : n >= 1e4 ? Math.round(n / 1e3) + 'k' : grouped(n);
const percent = (n, all) => Math.round(100 * n / all) + ' %';
const proportion = (n, all) => n === 0 ? 'none' : n * 10 > all ? percent(n, all) : `one in ${grouped(all / n)}`;
const bad = n => ({class: n > 0 ? 'bad' : ''});
const bar = (part, kind = '') =>
  html('i', {class: 'bar ' + kind}, part > 0 && html('b', {style: `width:max(1px, ${100 * part}%)`}));
const title = (text, more) => html('h2', text, html('small', ' ' + more));
const table = (heads, rows) => html('table',
  html('thead', html('tr', heads.map(head => html('th', {scope: 'col'}, head)))), html('tbody', rows));

const jobSteps = night.job_steps ?? [];
const failedSteps = jobSteps.filter(s => s.status !== 0);

// drawSteps lists the outcome of each CI step, including the output of failed steps.
function drawSteps() {
  if (jobSteps.length === 0) return '';
  const outcome = s => ({'-1': 'did not finish', '-2': 'was skipped'})[s.status] ?? `failed with status ${s.status}`;
  const passed = jobSteps.filter(s => s.status === 0).map(s => s.name);
  return html('section', title('Steps', `passed: ${passed.join(', ') || 'none'}`),
    failedSteps.map(s => html('details', html('summary', html('b.bad', s.name), ' ', outcome(s)),
      html('pre', {style: 'white-space:pre-wrap'}, s.output ?? ''))));
}

function drawHeadline() {
  const {findings, failed, missing, reasons, total: {seeds: runs, steps, operations}} = night;
  const n = findings.filter(f => f.fails).length;
  const headline = n === 1 ? 'One distinct failure.' : `${n} distinct failures. Start with the first.`;
  return html('header',
    html('p.where', html('span', 'ticketsim'), html('span', count(runs, 'run')),
      html('span', night.night)),
    html('h1', n > 0 ? headline : failedSteps.length > 0 ? `${count(failedSteps.length, 'step')} did not pass.` :
      reasons?.length > 0 ? 'Not passed.' : 'No failures.'),
    reasons?.map(reason => html('p.rule', html('b.bad', reason))),
    html('p.rule', html('b', bad(failed), `${grouped(failed)} of ${grouped(runs)} runs`),
      ` fail: ${proportion(failed, runs)}. ${compact(steps)} steps, ${compact(operations)} operations.`,
      missing?.length > 0 && html('b.bad', ` Required probes never hit: ${missing.join(', ')}.`)));
}

function drawFinding(f, i) {
  const scenarios = Object.entries(f.scenarios ?? {}).sort((a, b) => b[1] - a[1]);
  const max = scenarios[0]?.[1];
  const page = `page-${i}`;
  const more = scenarios.length - 4;
  return html('li', {class: f.fails ? '' : 'past'},
    html('i.badge', i + 1),
    html('div',
      html('h2', hasData(page) ? button(f.title, async () => openPage(await data(page))) : f.title,
        f.state && html('em', f.state)),
      f.rule && html('p.rule', html('b', 'Property: '), f.rule),
      i === 0 && f.fails && html('ul.observed', f.evidence?.map(line => html('li', line))),
      html('p.rule', [f.found, f.file].filter(Boolean).join(' ')),
      f.command && command(f.command)),
    html('p.figure', html('b', grouped(f.runs)), f.runs === 1 ? 'run' : 'runs'),
    html('p.figure', f.fails && [html('b', grouped(f.steps)), 'steps in this run']),
    html('ul.scenarios',
      scenarios.slice(0, 4).map(([name, n]) => html('li', html('span', name), bar(n / max, 'bad'), grouped(n))),
      more > 0 && html('li', `and ${count(more, 'more scenario')}`)));
}

// drawScorecard draws the status of every rule in one sweep. Only the first scorecard, which has the most failures, is
// initially expanded.
function drawScorecard({label, rows}, i) {
  const lines = rows.map(row => html('tr', {class: {broken: 'broken', held: ''}[row.status] ?? 'untested'},
    html('th', {scope: 'row'}, row.rule, row.policy && html('small', ' policy')),
    html('td', html('b', row.status), ' ', row.detail),
    html('td', row.statement, row.command && command(row.command))));
  return html('details.scorecard', {open: i === 0}, html('summary', label),
    table(['rule', 'result', 'what it requires'], lines));
}

// drawList draws a table of text, whose first row holds the headings.
function drawList(name, more, rows) {
  if (!rows) return '';
  const [heads, ...body] = rows;
  return html('section.list', title(name, more),
    table(heads, body.map(cells => html('tr', cells.map(cell => html('td', cell))))));
}

function drawScenarios() {
  const scenarios = night.scenarios ?? [];
  const rate = s => s.failed / s.runs;
  const max = Math.max(...scenarios.map(rate)) || 1;
  const rows = scenarios.sort((a, b) => rate(b) - rate(a)).map(s => html('tr',
    html('th', {scope: 'row'}, s.name),
    html('td', grouped(s.runs)),
    html('td', bad(s.failed), grouped(s.failed)),
    html('td', {title: proportion(s.failed, s.runs)}, bar(rate(s) / max, 'bad'))));
  return html('section', title('Scenarios', 'highest failure rate first'),
    table(['scenario', 'runs', 'failed', 'rate'], rows));
}

// probeCell draws a probe's count. If a run hit the probe, the count is a button that names the shortest such run in
// the given element.
function probeCell(name, text, output) {
  const run = night.probe_runs[name];
  if (!run) return text;
  const show = () => fill(output, html('p', `${name}: ${run.text}`), command(run.command));
  return button(text, show, {class: 'probe', title: `${grouped(probes[name])}; the shortest run is ${run.text}`});
}

const probeOutput = () => html('div.probe-run', {'aria-live': 'polite'},
  html('p', 'Select a count to see the seed of the shortest run that hit it.'));

// drawFaults draws the fault heat map. Cells are colored by count on a logarithmic scale.
function drawFaults() {
  const counts = Object.keys(faults).map(fault => stages.map(stage => probes[`stage/${fault}/${stage}`] ?? 0));
  const max = Math.log(1 + Math.max(1, ...counts.flat()));
  const heat = n => `--heat:${Math.round(62 * Math.log(1 + n) / max)}%`;
  const output = probeOutput();
  const cell = fault => (n, i) =>
    html('td', {style: heat(n)}, probeCell(`stage/${fault}/${stages[i]}`, compact(n), output));
  const rows = Object.entries(faults).map(([fault, name], i) =>
    html('tr', html('th', {scope: 'row', title: fault}, name), counts[i].map(cell(fault))));
  return html('section.heat', title('Fault coverage', 'by request stage'),
    table(['fault', ...stages], rows), output);
}

function drawRules() {
  const rules = Object.entries(probes).filter(([name]) => /^[a-z-]+\/[a-z-]+$/.test(name));
  const max = Math.log(1 + Math.max(1, ...rules.map(([, n]) => n)));
  const output = probeOutput();
  return html('section', title('Client core coverage', 'rarest probe first, on a logarithmic scale'),
    html('ul.rules', rules.sort((a, b) => a[1] - b[1]).map(([name, n]) => {
      const [rule, branch] = name.split('/');
      const missing = night.missing?.includes(name);
      return html('li', {title: name, ...bad(missing)},
        html('span', rule, ' ', html('small', branch)), bar(Math.log(1 + n) / max),
        probeCell(name, grouped(n), output));
    })), output);
}

fill(document.getElementById('night-page'),
  drawHeadline(),
  html('ol.findings', night.findings.map(drawFinding)),
  drawSteps(),
  drawList('Sweeps', 'a seed is valid only with its code', night.directories),
  drawList('Earlier nights', 'they do not affect the verdict', night.history),
  html('section', title('What was tested', 'in all runs'), drawSummary(night.summary)),
  html('section', title('Scorecard', 'how many seeds exercised each rule'), night.scorecards?.map(drawScorecard)),
  html('div.halves', drawScenarios(), drawFaults()),
  night.core && drawRules());
