// An example Node.js driver. Replace client.js with your library and keep the rest.
'use strict';
const readline = require('node:readline');
const { Client, LockError, DEFAULTS: d } = require('./client');

// The features the client supports. The numeric bounds are optional but enable stricter checks.
const TRAITS = `cancel repeated-release shortest-timeout=${d.commandTimeout} longest-timeout=${d.offlineTimeout} `
  + `capacity=1000 lane=${d.maxOrphans}`;
const CAUSES = { aborted: ':cancelled', timeout: ':deadline' };

let client;
const locks = new Map();
const calls = new Map(); // Entries outlive their calls, because a signal can be aborted at any time.

function outcome(verb, error) {
  if (error.name === 'AbortError') return 'cancelled';
  if (error.code === 'INVALID_ARGUMENT') return `refused ${error.reason}`;
  if (!(error instanceof LockError)) return `crashed ${error}`;
  const notSent = verb === 'acquire' ? 'refused' : 'failed';
  const name = { TIMED_OUT: 'timed-out', BUSY: 'busy', INDETERMINATE: 'indeterminate', NOT_SENT: notSent };
  return name[error.code] + (CAUSES[error.reason] ?? '');
}

const verbs = {
  async acquire(signal, op, key, wait, lease) {
    const lock = await client.acquire(key, { wait: Number(wait), lease: Number(lease), signal });
    locks.set(op, lock);
    return `granted ${lock.token} ${Math.floor(lock.remaining())}`;
  },
  async release(signal, op, acquireOp) {
    return (await locks.get(acquireOp).release({ signal })) ? 'released' : 'not-found';
  },
};

console.log(`ready wire=0.3 ${TRAITS}`);
readline.createInterface({ input: process.stdin }).on('line', async (line) => {
  const [verb, op, ...rest] = line.split(' ');
  if (verb === 'new') {
    client = new Client(rest, { secret: op === '-' ? '' : op }).on('debug', (text) => console.error(text));
  } else if (verb === 'cancel') {
    calls.get(op)?.abort();
  } else {
    const controller = new AbortController();
    calls.set(op, controller);
    const result = await verbs[verb](controller.signal, op, ...rest).catch((error) => outcome(verb, error));
    console.log(`ret ${op} ${result}`);
  }
}).on('close', () => process.exit());
