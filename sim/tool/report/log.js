// Client log lines on the run page. They are unnumbered and appear between the event rows.

// logOf groups a timeline's log lines by the number of the preceding event, using 0 for lines before the first event.
function logOf(timeline) {
  const lines = new Map();
  const {log_dropped: dropped} = timeline.run;
  if (dropped) lines.set(0, [{text: `[earlier log lines omitted: ${dropped}; use --trace to see them]`}]);

  let before = 0;
  for (const event of [...timeline.steps.values()].flat()) {
    before = event.n ?? before;
    if (event.kind !== 'client-logged') continue;
    if (!lines.has(before)) lines.set(before, []);
    lines.get(before).push(event);
  }
  return lines;
}

// withLog returns a copy of rows with a row inserted for each log line that passes the view's filter.
function withLog(rows, timeline, shows) {
  timeline.log ??= logOf(timeline);
  const after = n => (timeline.log.get(n) ?? []).filter(shows).map(log => ({log}));
  const eventsOf = row => row.hidden ?? (row.event ? [row.event] : []);
  return [...after(0), ...rows.flatMap(row => [row, ...eventsOf(row).flatMap(event => after(event.n))])];
}

const drawLog = line => html('li.log', {title: line.text}, html('a', line.step), line.text);
