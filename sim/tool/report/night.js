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
const proportion = (n, all) => n * 10 > all ? percent(n, all) : `one in ${grouped(all / n)}`;
const bad = n => ({class: n > 0 ? 'bad' : ''});
const bar = part => html('i.bar', part > 0 && html('b', {style: `width:max(1px, ${100 * part}%)`}));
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
  return html('section', title('Steps', passed.length > 0 ? `that passed: ${passed.join(', ')}` : 'that did not pass'),
    failedSteps.map(s => html('details', html('summary', html('b.bad', s.name), ' ', outcome(s)),
      html('pre', {style: 'white-space:pre-wrap'}, s.output ?? ''))));
}

const [first, ...others] = night.groups ?? [];

function drawHeadline() {
  const {failed, unknown, missing, reasons, total: {seeds: runs, steps, operations}} = night;
  const verdict = failedSteps.length > 0 ? `${count(failedSteps.length, 'step')} did not pass.` :
    reasons?.length > 0 ? 'Not passed.' : 'No failures.';
  const hasPassed = !first && failedSteps.length === 0 && !reasons?.length;
  return html('header',
    html('p.where', html('span', 'ticketsim'), html('span', count(runs, 'run')),
      html('span', night.night)),
    html('h1', {class: hasPassed ? 'passed' : 'failed'}, first?.title ?? verdict),
    html('p.rule', html('b', bad(failed), `${failed > 0 ? grouped(failed) : 'None'} of ${count(runs, 'run')}`),
      failed > 0 ? ` failed (${proportion(failed, runs)}). ` : ' failed. ',
      unknown > 0 && `The result of ${count(unknown, 'run')} is unknown. `,
      `${compact(steps)} steps, ${compact(operations)} operations.`,
      missing?.length > 0 && html('b.bad', ` Required probes never hit: ${missing.join(', ')}.`)));
}

// drawRun draws a finding's command, and a button that opens its run if the report has its page.
const drawRun = f => html('div.run', f.command && command(f.command),
  hasData(f.page) && button('open the diagram', async () => openPage(await data(f.page))));

// drawGroup draws the first of a group's findings, and folds the rest.
function drawGroup({findings: [f, ...rest]}) {
  return [drawRun(f), rest.length > 0 && html('details',
    html('summary', `${count(rest.length, 'other way')} in which runs fail like this`),
    rest.map(other => [html('p', html('code', other.id), ': ', other.frequency), drawRun(other)]))];
}

const drawBisection = ({intro, commands, caveat}) =>
  html('section.bisection', html('h2', 'Find the commit'), html('p', intro), command(commands), html('p', caveat));

function drawFindings() {
  return [
    first && html('section.findings', title(first.name, first.found), html('pre', night.account), drawGroup(first)),
    night.bisection && drawBisection(night.bisection),
    others.length > 0 && html('section.findings', title('Other failures', 'possibly from the same bug'),
      others.map(group => html('div.group', html('p', html('b', group.entry), ': ', group.title), drawGroup(group)))),
  ];
}

// drawLines draws a section with a paragraph for each line, unless there are none.
const drawLines = (name, lines) => lines?.length > 0 && html('section', html('h2', name), lines.map(s => html('p', s)));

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
  drawFindings(),
  drawLines('Why the report does not pass', night.reasons),
  drawLines('Earlier findings', night.past),
  drawSteps(),
  drawList('Sweeps', 'a seed is valid only with its code', night.directories),
  drawList('Earlier nights', 'they do not affect the verdict', night.history),
  html('section', title('What was tested', 'in all runs'), drawSummary(night.summary)),
  html('section', title('Scorecard', 'how many seeds exercised each rule'), night.scorecards?.map(drawScorecard)),
  drawFaults(),
  night.core && drawRules());
