// An example of a driver in Node.js. Replace the client with your library, and keep the rest.
'use strict';
const crypto = require('node:crypto');
const net = require('node:net');
const readline = require('node:readline');
const { promisify } = require('node:util');

const REPLIES = { A: 'ATB', R: 'RN' }; // to each request
const OUTCOMES = { T: 'timed-out', B: 'busy', R: 'released', N: 'not-found' };

// Client is the least that can take a lock: it opens a connection to one node for each call.
class Client {
  constructor(secret, addr) {
    this.secret = secret;
    [this.host, this.port] = addr.split(':');
  }

  async acquire(key, wait, lease) {
    const owner = await promisify(crypto.randomBytes)(8); // in the thread pool
    const header = Buffer.from([wait >> 8, wait, lease >> 8, lease, ...owner]);
    return this.exchange('A', header, key, wait);
  }

  release(key, token) {
    const header = Buffer.alloc(8);
    header.writeBigUInt64BE(token);
    return this.exchange('R', header, key, 0);
  }

  // exchange resolves to the op and token of the reply, or to {} if no reply matches the request.
  exchange(op, header, key, wait) {
    const tail = Buffer.from(`${key}\n`);
    const echo = Buffer.concat([header.subarray(-8), tail]).toString('latin1'); // how the reply must end
    return new Promise((resolve) => {
      const socket = net.connect(this.port, this.host);
      const timer = setTimeout(() => socket.destroy(), (wait + 2) * 1000);
      let input = ''; // one character for each byte
      let greeted = false;
      socket.on('data', (data) => {
        input += data.toString('latin1');
        if (!greeted && input.includes('\n')) {
          greeted = true;
          const end = input.indexOf('\n');
          const nonce = input.slice(input.indexOf(' ') + 1, end);
          const digest = crypto.createHash('sha256').update(this.secret + nonce).digest('base64url');
          socket.write(Buffer.concat([Buffer.from(`${digest}\n${op}`), header, tail]));
          input = input.slice(end);
        }
        input = input.replace(/^\n+/, ''); // keep-alives
        if (!greeted || !input) return;
        if (REPLIES[op].includes(input[0])) {
          const start = input[0] === 'A' ? 9 : 1;
          if (input.length < start + echo.length) return;
          const token = Buffer.from(input, 'latin1').readBigUInt64BE(1);
          if (input.startsWith(echo, start)) resolve({ op: input[0], token });
        }
        socket.destroy();
      });
      socket.on('error', (error) => console.error(error.message));
      socket.on('close', () => {
        clearTimeout(timer);
        resolve({});
      });
    });
  }
}

let client;
const grants = new Map(); // by the OP of their acquire

async function acquire(op, key, wait, lease) {
  const reply = await client.acquire(key, Number(wait), Number(lease));
  if (reply.op !== 'A') return OUTCOMES[reply.op] ?? 'indeterminate';
  grants.set(op, { key, token: reply.token });
  return `granted ${reply.token}`;
}

async function release(op, acquireOp) {
  const { key, token } = grants.get(acquireOp);
  return OUTCOMES[(await client.release(key, token)).op] ?? 'indeterminate';
}

console.log('ready wire=0.3');
readline.createInterface({ input: process.stdin }).on('line', async (line) => {
  const [verb, ...words] = line.split(' ');
  if (verb === 'new') {
    client = new Client(words[0] === '-' ? '' : words[0], words[1]);
    return;
  }
  const call = verb === 'acquire' ? acquire(...words) : release(...words);
  console.log(`ret ${words[0]} ${await call.catch((error) => `crashed ${error}`)}`);
}).on('close', () => process.exit());
