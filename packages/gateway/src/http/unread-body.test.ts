import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { MemoryBudget } from '@muster/admission';
import { ManualClock } from '@muster/base/testing';
import { fc } from '../../../../test/support/fast-check.ts';
import { serializePipelined } from './pipelining.ts';
import { coalesceUnread } from './unread-body.ts';

test('a body that waits in one-byte chunks is not kept as one buffer for each', async (t) => {
  const server = createServer(
    serializePipelined(() => {}, { budget: new MemoryBudget(), clock: new ManualClock(), stalledMs: 1000 }),
  ).listen(0, '127.0.0.1');
  const requests: IncomingMessage[] = [];
  const all = new Promise((resolve) => server.on('request', (req) => requests.push(req) === 3 && resolve(0)));
  await once(server, 'listening');
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  t.after(() => {
    socket.destroy();
    server.close().closeAllConnections();
  });
  const head = 'GET / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n';
  socket.write(`${head}${'1\r\nx\r\n'.repeat(10_000)}0\r\n\r\n`.repeat(3));
  await all;
  // The first request is running, and the second is queued behind it.
  for (const req of requests.slice(0, 2)) {
    const pieces: Buffer[] = [];
    await once(
      req.on('data', (piece) => pieces.push(piece)),
      'end',
    );
    assert.equal(Buffer.concat(pieces).toString(), 'x'.repeat(10_000));
    assert.ok(pieces.length < 20, `${pieces.length} pieces`);
  }
});

test('a reader that pauses and resumes gets every byte in order, without waiting for the end', async () => {
  const step = fc.oneof(
    fc.uint8Array({ minLength: 1, maxLength: 1500, size: 'max' }),
    fc.constantFrom('pause', 'resume', 'wait'),
  );
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 30, size: 'max' }), async (steps) => {
      const body = new Readable({ read() {} });
      coalesceUnread(body);
      const received: Buffer[] = [];
      body.on('data', (piece) => received.push(piece));
      for (const each of [...steps, 'resume', 'wait'] as const) {
        if (typeof each !== 'string') body.push(Buffer.from(each));
        else if (each === 'wait') await new Promise(setImmediate);
        else body[each]();
      }
      assert.deepEqual(
        Buffer.concat(received),
        Buffer.concat(steps.filter((each) => typeof each !== 'string')),
      );
    }),
  );
});

test('two joined bytes do not keep the buffer in which they were joined', () => {
  const body = new Readable({ read() {} });
  coalesceUnread(body);
  for (const length of [1024, 1, 1, 1024]) body.push(Buffer.alloc(length));
  const kept: number[] = [];
  body.on('data', (piece: Buffer) => kept.push(piece.buffer.byteLength));
  while (body.read() !== null);
  assert.deepEqual(kept, [1024, 2, 1024]);
});
