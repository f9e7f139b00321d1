// The lines of the clients' logs on the run page. They have no numbers, and stand between the rows of the events.

// logOf returns the lines of a timeline, by the number of the last event before them. That is 0 at the start.
function logOf(timeline) {
  const lines = new Map();
  const {log_dropped: dropped} = timeline.run;
  if (dropped) lines.set(0, [{text: `[earlier lines of the logs left out: ${dropped}; --trace prints them]`}]);

  let before = 0;
  for (const event of [...timeline.steps.values()].flat()) {
    before = event.n ?? before;
    if (event.kind !== 'client-logged') continue;
    if (!lines.has(before)) lines.set(before, []);
    lines.get(before).push(event);
  }
  return lines;
}

// withLog returns rows with a further row for each line of a log that the view shows.
function withLog(rows, timeline, shows) {
  timeline.log ??= logOf(timeline);
  const after = n => (timeline.log.get(n) ?? []).filter(shows).map(log => ({log}));
  const eventsOf = row => row.hidden ?? (row.event ? [row.event] : []);
  return [...after(0), ...rows.flatMap(row => [row, ...eventsOf(row).flatMap(event => after(event.n))])];
}

const drawLog = line => html('li.log', {title: line.text}, html('a', line.step), line.text);
