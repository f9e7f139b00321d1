'use strict';
// A Ticketing client in the style of ioredis: one pipelined connection, a ready check, an offline queue,
// a retry strategy, pings, and releases that are sent again after a reconnect.
const net = require('node:net');
const { randomBytes } = require('node:crypto');
const { EventEmitter } = require('node:events');
const wire = require('./wire');

const PING_KEY = 'ticketing/leader-check';
const PING_TOKEN = 2n ** 64n - 1n;

const DEFAULTS = {
  secret: '',
  connectTimeout: 3000, // covers the dial, handshake and ready check
  commandTimeout: 2000, // time allowed for a reply, in addition to an acquire's wait
  offlineTimeout: 5000, // time to wait for a connection; an acquire uses its own wait if longer
  pingInterval: 3000, // ping after this long without a reply
  retryStrategy: (attempt) => Math.min(50 * 2 ** attempt, 2000) * (0.5 + Math.random() / 2),
  maxOrphans: 256,
  orphanTimeout: 30000,
};

// LockError describes a failed call. Its code is TIMED_OUT, BUSY, INVALID_ARGUMENT, NOT_SENT or INDETERMINATE. If the
// call got no reply, reason explains why.
class LockError extends Error {
  constructor(code, reason) {
    super(reason ? `${code}: ${reason}` : code);
    this.code = code;
    this.reason = reason;
  }
}

const slot = (kind, id, key) => `${kind} ${id} ${key}`;

// Connection wraps one socket. It emits 'ready', 'drain', 'hint', 'reply' and 'stray' events, and a single 'close'.
class Connection extends EventEmitter {
  ready = false;
  closed = false;
  #socket;
  #options;
  #parser = new wire.Parser();
  #pending = new Map();
  #connectTimer;
  #pingTimer;

  constructor(addr, options) {
    super();
    this.addr = addr;
    this.#options = options;
    const { hostname, port } = new URL(`tcp://${addr}`);
    this.#connectTimer = setTimeout(() => this.destroy('connect timeout'), options.connectTimeout);
    const host = hostname.replace(/^\[|\]$/g, '');
    this.#socket = net.connect({ host, port: Number(port || 5225), noDelay: true, keepAlive: true })
      .on('data', (chunk) => this.#onData(chunk))
      .on('error', (error) => this.destroy(error.code))
      .on('end', () => this.destroy('closed by server'));
  }

  // Bytes in Node's buffer cannot be taken back, so commands wait in the offline queue while a write is unfinished.
  get writable() {
    return this.ready && this.#socket.writable && !this.#socket.writableLength;
  }

  send(cmd, frame, waitMs = 0) {
    this.#pending.set(slot(cmd.kind, cmd.id, cmd.key), cmd);
    cmd.conn = this;
    cmd.sent = true;
    const timeout = waitMs + this.#options.commandTimeout;
    if (this.ready) cmd.replyTimer = setTimeout(() => this.destroy('reply timeout'), timeout);
    this.#socket.write(frame, (error) => error || this.emit('drain'));
  }

  destroy(why) {
    if (this.closed) return;
    this.closed = true;
    clearTimeout(this.#connectTimer);
    clearTimeout(this.#pingTimer);
    this.#socket.destroy();
    const unanswered = [...this.#pending.values()];
    this.#pending.clear();
    for (const cmd of unanswered) {
      clearTimeout(cmd.replyTimer);
      cmd.conn = null;
    }
    this.emit('close', why, unanswered.filter((cmd) => !cmd.ping));
  }

  #ping() {
    if (this.#pending.has(slot('release', PING_TOKEN, PING_KEY))) return;
    this.send({ kind: 'release', id: PING_TOKEN, key: PING_KEY, ping: true }, wire.release(PING_KEY, PING_TOKEN));
  }

  #onData(chunk) {
    this.#parser.push(chunk);
    try {
      for (let frame; !this.closed && (frame = this.#parser.next());) this.#onFrame(frame);
    } catch (error) {
      if (!(error instanceof wire.ProtocolError)) throw error;
      this.destroy(error.message);
    }
  }

  #onFrame(frame) {
    switch (frame.op) {
      case 'challenge':
        this.#socket.write(wire.digest(this.#options.secret, frame.nonce));
        return this.#ping();
      case 'L':
        return this.emit('hint', frame.text);
      case 'M':
        this.emit('hint', frame.text);
        return this.destroy('moved');
      case 'E':
        return this.destroy(`server: ${frame.text}`);
    }
    const name = slot('ATB'.includes(frame.op) ? 'acquire' : 'release', frame.id, frame.key);
    const cmd = this.#pending.get(name);
    if (!cmd) {
      if (frame.op === 'A') this.emit('stray', frame);
      return this.destroy('unmatched reply');
    }
    this.#pingTimer?.refresh();
    this.#pending.delete(name);
    clearTimeout(cmd.replyTimer);
    cmd.conn = null;
    if (!cmd.ping) return this.emit('reply', cmd, frame);
    if (this.ready) return;
    this.ready = true;
    clearTimeout(this.#connectTimer);
    this.#pingTimer = setTimeout(() => this.#ping(), this.#options.pingInterval);
    this.emit('ready');
  }
}

class Client extends EventEmitter {
  #addrs;
  #options;
  #conn = null;
  #retryTimer = null;
  #attempt = 0;
  #redirects = 0;
  #cursor = 0;
  #hint = null;
  #closed = false;
  #offline = { release: new Set(), acquire: new Set() };
  #releases = new Map(); // releases in progress; concurrent releases of a grant share one request
  #orphans = 0;
  #firstOwner = randomBytes(8).readBigUInt64BE() >> 1n;
  #nextOwner = this.#firstOwner;
  #highestToken = 0n;

  constructor(addrs, options) {
    super();
    if (!addrs.length) throw new TypeError('no addresses');
    this.#addrs = [...addrs];
    this.#options = { ...DEFAULTS, ...options };
    process.nextTick(() => this.#connect());
  }

  // acquire resolves to { key, token, remaining(), release() }. wait and lease are in seconds.
  async acquire(key, { wait = 10, lease = 30, signal } = {}) {
    if (!wire.validKey(key)) throw new LockError('INVALID_ARGUMENT', 'key');
    if (!(wait >= 0 && wait <= 0xffff)) throw new LockError('INVALID_ARGUMENT', 'wait');
    if (!(lease > 0 && lease <= 0xffff)) throw new LockError('INVALID_ARGUMENT', 'lease');
    const waitUntil = performance.now() + wait * 1000;
    const cmd = { kind: 'acquire', key, id: this.#nextOwner++, lease: Math.ceil(lease), waitUntil };
    const { op, token } = await this.#submit(cmd, Math.max(wait * 1000, this.#options.offlineTimeout), signal);
    if (op !== 'A') throw new LockError(op === 'T' ? 'TIMED_OUT' : 'BUSY');
    const expires = cmd.sentAt + cmd.lease * 1000;
    return {
      key,
      token,
      remaining: () => Math.max(0, expires - performance.now()),
      release: (options) => this.release(key, token, options),
    };
  }

  // release resolves to true if the grant was still held. Aborting rejects the promise but does not cancel the release.
  async release(key, token, { signal } = {}) {
    const reply = this.#release(key, token, this.#options.offlineTimeout);
    return new Promise((resolve, reject) => {
      const onAbort = () => reject(signal.reason);
      if (signal?.aborted) onAbort();
      signal?.addEventListener('abort', onAbort, { once: true });
      reply.then(({ op }) => resolve(op === 'R'), reject).finally(() => signal?.removeEventListener('abort', onAbort));
    });
  }

  close() {
    this.#closed = true;
    clearTimeout(this.#retryTimer);
    this.#conn?.destroy('client closed');
    for (const cmd of this.#queued()) this.#fail(cmd, 'closed');
  }

  #release(key, token, timeout) {
    const name = slot('release', token, key);
    if (!this.#releases.has(name)) {
      const reply = this.#submit({ kind: 'release', key, id: token }, timeout);
      this.#releases.set(name, reply.finally(() => this.#releases.delete(name)));
    }
    return this.#releases.get(name);
  }

  #submit(cmd, timeout, signal) {
    return new Promise((resolve, reject) => {
      if (this.#closed) throw new LockError('NOT_SENT', 'closed');
      if (signal?.aborted) throw new LockError('NOT_SENT', 'aborted');
      const onAbort = () => {
        this.#fail(cmd, 'aborted');
        cmd.conn?.destroy('aborted'); // the only way to leave the server's queue
      };
      const timer = setTimeout(() => {
        cmd.expired = true;
        if (!cmd.conn) this.#fail(cmd, 'timeout');
      }, timeout);
      cmd.settle = (error, frame) => {
        clearTimeout(timer);
        signal?.removeEventListener('abort', onAbort);
        this.#offline[cmd.kind].delete(cmd);
        if (error) reject(error);
        else resolve(frame);
      };
      signal?.addEventListener('abort', onAbort, { once: true });
      this.#offline[cmd.kind].add(cmd);
      this.#flush();
    });
  }

  #fail(cmd, reason) {
    cmd.settle(new LockError(cmd.sent ? 'INDETERMINATE' : 'NOT_SENT', reason));
  }

  *#queued() {
    yield* this.#offline.release;
    yield* this.#offline.acquire;
  }

  #flush() {
    for (const cmd of this.#queued()) {
      if (!this.#conn?.writable) return;
      this.#offline[cmd.kind].delete(cmd);
      if (cmd.kind === 'release') {
        this.#conn.send(cmd, wire.release(cmd.key, cmd.id));
        continue;
      }
      cmd.sentAt = performance.now();
      const left = Math.round(cmd.waitUntil - cmd.sentAt);
      const wait = Math.max(1, Math.ceil(left / 1000));
      this.#conn.send(cmd, wire.acquire(cmd.key, cmd.id, wait, cmd.lease), wait * 1000);
    }
  }

  #connect() {
    this.#retryTimer = null;
    if (this.#closed) return;
    const addr = this.#hint ?? this.#addrs[this.#cursor++ % this.#addrs.length];
    this.#hint = null;
    this.emit('debug', `connecting to ${addr}`);
    this.#conn = new Connection(addr, this.#options)
      .on('ready', () => this.#onReady())
      .on('drain', () => this.#flush())
      .on('hint', (hint) => { if (this.#addrs.includes(hint)) this.#hint = hint; })
      .on('reply', (cmd, frame) => this.#onReply(cmd, frame))
      .on('stray', (frame) => this.#onStray(frame))
      .on('close', (why, unanswered) => this.#onClose(addr, why, unanswered));
  }

  #onReady() {
    this.emit('debug', `connected to ${this.#conn.addr}`);
    this.#flush();
  }

  #onReply(cmd, frame) {
    this.#attempt = this.#redirects = 0; // Only a reply to a real command proves that the node works.
    if (frame.op === 'A' && frame.token > this.#highestToken) this.#highestToken = frame.token;
    cmd.settle(null, frame);
  }

  // Release a grant that no caller is waiting for, unless the lock might be in use.
  #onStray({ key, token, id }) {
    const ours = id >= this.#firstOwner && id < this.#nextOwner;
    if (!ours || token <= this.#highestToken || this.#orphans >= this.#options.maxOrphans) return;
    this.#orphans++;
    this.#release(key, token, this.#options.orphanTimeout)
      .catch((error) => this.emit('debug', `orphan ${token} left to expire: ${error.message}`))
      .finally(() => this.#orphans--);
  }

  #onClose(addr, why, unanswered) {
    this.#conn = null;
    for (const cmd of unanswered) {
      if (cmd.kind === 'release' && !cmd.expired) this.#offline.release.add(cmd);
      else this.#fail(cmd, 'connection lost');
    }
    if (this.#closed) return;
    if (why === 'server: no_leader') this.#hint = null;
    let delay;
    if (why === 'aborted') {
      this.#hint ??= addr; // nothing is wrong with the node
      delay = 0;
    } else if (why === 'moved' && this.#hint && this.#hint !== addr && this.#redirects++ < this.#addrs.length) {
      delay = 0;
    } else {
      if (why === 'moved') this.#hint = null; // Break out of a redirect loop.
      this.#redirects = 0;
      delay = this.#options.retryStrategy(this.#attempt++);
    }
    this.emit('debug', `${addr}: ${why}; next dial in ${Math.round(delay)} ms`);
    this.#retryTimer = setTimeout(() => this.#connect(), delay);
  }
}

module.exports = { Client, LockError, DEFAULTS };
