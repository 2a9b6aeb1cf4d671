import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import { test } from 'node:test';
import { Refusals } from '@muster/admission';
import { ManualClock } from '@muster/base/testing';
import { connectionsThatFit, descriptorLimit } from '@muster/process';
import { ConnectionLimiter } from './connection-limiter.ts';

let port = 1024;

/** A connection as far as `ConnectionLimiter` looks at one. */
class Connection extends EventEmitter {
  readonly remotePort: number = ++port;
  readonly localAddress = '10.0.0.1';
  readonly localPort = 2379;
  readonly remoteAddress: string;
  destroyed = false;

  constructor(remoteAddress: string) {
    super();
    this.remoteAddress = remoteAddress;
  }

  destroy(): void {
    this.destroyed = true;
    this.emit('close');
  }
}

const socketOf = (connection: Connection): Socket => connection as unknown as Socket;

function open(connectionLimiter: ConnectionLimiter, address: string, inUse: boolean): Connection | undefined {
  const connection = new Connection(address);
  if (!connectionLimiter.admit(socketOf(connection))) return undefined;
  if (inUse) connectionLimiter.of(socketOf(connection))?.begin();
  return connection;
}

test('one address cannot shut out the health check of another, and a proxy has nine tenths', () => {
  const refusals = new Refusals(new ManualClock(), { warn() {} });
  const connectionLimiter = new ConnectionLimiter(400, refusals);
  let held = 0;
  while (open(connectionLimiter, '10.1.1.1', true)) held++;
  assert.equal(held, 360);
  for (let i = 0; i < 40; i++) assert.ok(open(connectionLimiter, `10.1.2.${i}`, true), `${i}`);
  assert.equal(open(connectionLimiter, '10.1.3.1', true), undefined, 'full');
  assert.deepEqual(
    [...refusals.totals],
    [
      ['address', 1],
      ['connections', 1],
    ],
  );
});

test('a few addresses cannot shut out the health check of another together', () => {
  const connectionLimiter = new ConnectionLimiter(20_000);
  for (let i = 0; i < 20; i++) while (open(connectionLimiter, `10.1.1.${i}`, true));
  assert.ok(open(connectionLimiter, '10.1.2.1', true));
});

test('of few slots a client finds room for requests that come at once', () => {
  const connectionLimiter = new ConnectionLimiter(60);
  while (open(connectionLimiter, '10.1.1.1', true));
  for (let i = 0; i < 15; i++) assert.ok(open(connectionLimiter, '10.1.2.1', true), `${i}`);
});

test('idle connections make room, first those that were idle longest, of whoever has most of them', () => {
  const connectionLimiter = new ConnectionLimiter(10);
  const few = [open(connectionLimiter, '10.1.1.2', false), open(connectionLimiter, '10.1.1.2', true)];
  const many = Array.from({ length: 5 }, () => open(connectionLimiter, '10.1.1.1', false));
  const used = socketOf(many[0] as Connection);
  connectionLimiter.of(used)?.begin();
  connectionLimiter.of(used)?.end();
  const others = [3, 4, 5, 6, 7].map((i) => open(connectionLimiter, `10.1.1.${i}`, true));
  assert.ok(others.every((one) => one?.destroyed === false));
  assert.deepEqual(
    many.map((one) => one?.destroyed),
    [false, true, true, false, false],
  );
  assert.ok(few.every((one) => one?.destroyed === false));
  assert.equal(connectionLimiter.taken, 10);
});

test('a client with a network of IPv6 is one address', () => {
  const connectionLimiter = new ConnectionLimiter(20);
  for (let i = 0; i < 15; i++) assert.ok(open(connectionLimiter, `2001:db8::${i.toString(16)}:1`, true));
  assert.equal(open(connectionLimiter, '2001:db8:0:0:5::1', true), undefined);
  assert.ok(open(connectionLimiter, '2001:db8:1::1', true));
});

test('clients get what the process may open, less what the member itself needs', () => {
  const warned: object[] = [];
  const fit = (limit: number) => connectionsThatFit(20_000, limit, (fields) => warned.push(fields));
  assert.equal(fit(Number.POSITIVE_INFINITY), 20_000);
  assert.equal(fit(65_536), 20_000);
  assert.equal(fit(20_000), 19_488);
  assert.deepEqual(warned, []);
  assert.equal(fit(1024), 768);
  assert.equal(fit(50), 1);
  assert.equal(warned.length, 2);
  assert.ok(descriptorLimit() > 0);
});
