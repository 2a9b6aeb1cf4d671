import assert from 'node:assert/strict';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, it, type TestContext } from 'node:test';
import { Prng } from '@muster/base';
import { type WebSocket, WebSocketServer } from 'ws';
import { base64, fromBase64 } from '../../support/etcd-json.ts';
import { Chain, ChainBroken, type TxnAnswer } from './chain.ts';
import { chainValue, parseChainValue, sharedMicros } from './chain-value.ts';
import { SequenceCheck } from './sequence-check.ts';
import { descriptorsMissing } from './soak.ts';
import { SoakWatch, WatchStats } from './soak-watch.ts';

describe('the check of one watcher', () => {
  const saw = (sequences: readonly number[]): (string | undefined)[] => {
    const check = new SequenceCheck();
    return sequences.map((sequence) => check.see(sequence));
  };

  it('takes any beginning, and from there every number once and in order', () => {
    assert.deepEqual(saw([7, 8, 9]), [undefined, undefined, undefined]);
    assert.match(saw([7, 9])[1] ?? '', /9 came after 7: 1 lost/);
    assert.match(saw([7, 7])[1] ?? '', /told twice/);
    assert.match(saw([7, 8, 7])[2] ?? '', /out of order/);
  });

  it('allows one jump after compaction, and none back', () => {
    const check = new SequenceCheck();
    check.see(7);
    check.skip();
    assert.equal(check.see(20), undefined);
    assert.match(check.see(30) ?? '', /9 lost/);
    check.skip();
    assert.match(check.see(25) ?? '', /out of order/);
  });

  it('goes on after a snapshot, which may not be older than what was seen', () => {
    const check = new SequenceCheck();
    check.see(7);
    assert.equal(check.snapshot(12), undefined);
    assert.equal(check.see(13), undefined);
    assert.match(check.snapshot(12) ?? '', /snapshot at 12 came after 13/);
  });
});

/** A server of `/v3/watch` that tells each watcher what it is told to. */
async function fakeServer(t: TestContext): Promise<{ url: string; next: () => Promise<WebSocket> }> {
  const refuse = (_: IncomingMessage, response: ServerResponse): void => void response.writeHead(404).end();
  const server = createServer(refuse);
  const sockets = new WebSocketServer({ server });
  const waiting: ((socket: WebSocket) => void)[] = [];
  sockets.on('connection', (socket) => {
    socket.once('message', () => {
      socket.send(line({ created: true }));
      waiting.shift()?.(socket);
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.after(() => {
    for (const socket of sockets.clients) socket.terminate();
    server.close();
  });
  const { port } = server.address() as AddressInfo;
  return { url: `http://127.0.0.1:${port}`, next: () => new Promise((resolve) => waiting.push(resolve)) };
}

function line(result: object): string {
  return JSON.stringify({ result: { header: { revision: '1' }, ...result } });
}

function eventLine(sequence: number): string {
  const value = chainValue({ sequence, sentMicros: sharedMicros() }, 40);
  const kv = { key: base64('p/head'), value: base64(value), mod_revision: String(100 + sequence) };
  return line({ events: [{ kv }] });
}

/** A watcher of a server that sends these numbers; what it counted when it had them all. */
async function watched(t: TestContext, sequences: readonly number[]): Promise<WatchStats> {
  const { url, next } = await fakeServer(t);
  const stats = new WatchStats();
  const watch = new SoakWatch({
    name: 'w',
    habit: 'fast',
    v1: false,
    prefix: 'p/',
    urls: [url],
    retentionMs: 60_000,
    pauseMs: [1000, 1000],
    reconnectMs: [1, 2],
    prng: new Prng('watched'),
    stats: () => stats,
  });
  t.after(() => watch.close());
  const [socket] = await Promise.all([next(), watch.start()]);
  const again = next();
  for (const sequence of sequences) socket.send(eventLine(sequence));
  // It comes back when it has read everything up to the end of this socket.
  socket.close();
  await again;
  assert.equal(stats.events, sequences.length);
  assert.equal(stats.lost, 1);
  return stats;
}

describe('a watcher of a soak', () => {
  it('counts nothing wrong where all is well', async (t) => {
    const stats = await watched(t, [1, 2, 3]);
    assert.deepEqual(stats.texts, []);
    assert.equal(stats.delivery.total, 3);
  });

  it('reports an event that the server left out', async (t) => {
    assert.deepEqual((await watched(t, [1, 2, 4])).texts, ['w, p/head: 4 came after 2: 1 lost']);
  });

  it('reports an event that came twice', async (t) => {
    assert.equal((await watched(t, [1, 2, 2, 3])).violations, 1);
  });
});

describe('a chain', () => {
  const LONG_MS = performance.now() + 60_000;

  /** A store with one key, which loses the answers to some requests, by their number. */
  function store(lost: readonly number[]) {
    const written: number[] = [];
    let [value, revision, requests] = ['', 0, 0];
    const send = async (_path: string, body: unknown): Promise<TxnAnswer> => {
      const { compare, success } = body as {
        compare: { mod_revision: string }[];
        success: { request_put?: { value: string } }[];
      };
      const succeeded = compare[0]?.mod_revision === String(revision);
      if (succeeded) {
        value = success[0]?.request_put?.value ?? '';
        revision += 10;
        written.push(parseChainValue(fromBase64(value)).sequence);
      }
      if (lost.includes(++requests)) throw new Error('connection lost');
      const kvs = [{ value, mod_revision: String(revision) }];
      const header = { revision: String(revision) };
      return succeeded ? { header, succeeded } : { header, responses: [{ response_range: { kvs } }] };
    };
    const damage = (): void => void (revision += 1);
    return { written, send, damage };
  }

  it('writes every number once, whatever answers are lost', async () => {
    const { written, send } = store([1, 2, 5]);
    const chain = new Chain('c/', 40, send);
    for (let i = 0; i < 4; i++) await chain.write(LONG_MS);
    assert.deepEqual(written, [1, 2, 3, 4]);
    assert.equal(chain.sequence, 4);
  });

  it('notices a store that does not have what it acknowledged', async () => {
    const { send, damage } = store([]);
    const chain = new Chain('c/', 40, send);
    await chain.write(LONG_MS);
    damage();
    await assert.rejects(chain.write(LONG_MS), ChainBroken);
  });
});

it('a machine with too few descriptors is told from one with enough', () => {
  assert.equal(descriptorsMissing(10_000, 6000), undefined);
  assert.match(descriptorsMissing(10_000, 1024) ?? '', /need 6000 open files a process.*limit is 1024/);
});
