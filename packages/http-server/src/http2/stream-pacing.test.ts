import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:http2';
import { test } from 'node:test';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { MemoryBudget } from '@muster/admission';
import type { ServerConnection } from '@muster/http2';
import { until } from '../../../../test/support/until.ts';
import { ServerStream } from '../../../http2/src/server-stream.ts';
import { ClientPort } from '../client-port.ts';
import { ConnectionLimiter } from '../connections/connection-limiter.ts';

const STREAMS = 200;

test('streams that resume together do not get their buffered input in one event-loop iteration', async (t) => {
  const streams: ServerStream[] = [];
  let delivered = 0;
  const [opened, ignore] = [Promise.withResolvers<void>(), () => {}];
  const serve = (stream: ServerStream): void => {
    const onData = () => void delivered++;
    stream.listener = { onData, onEnd: ignore, onDrain: ignore, onEarlyResponse: ignore, onClose: ignore };
    stream.pause();
    if (streams.push(stream) > STREAMS) opened.resolve();
  };
  const port = await ClientPort.open({
    urls: ['http://127.0.0.1:0'],
    http: undefined,
    grpc: { serve, endStreams: ignore, concurrentStreams: 1000 },
    limits: { headerBytes: 16_384, headersTimeoutMs: 60_000 },
    connectionLimiter: new ConnectionLimiter(1),
  });
  const session = connect(`http://${port.addresses[0]}`);
  t.after(() => {
    session.destroy();
    port.destroy();
  });
  await once(session, 'remoteSettings');
  const open = () =>
    session.request({ ':method': 'POST', 'content-type': 'application/grpc' }).on('error', ignore);
  await Promise.all(Array.from({ length: STREAMS }, () => new Promise((sent) => open().write('a', sent))));
  // The server reads this request after the input of all others.
  open();
  await opened.promise;
  for (const stream of streams) stream.resume();
  await nextIteration();
  assert.ok(delivered < STREAMS / 2, `${delivered} streams in one event-loop iteration`);
  await until(() => delivered >= STREAMS);
});

test('a stream that closes does not stay in the queue for its time slice', () => {
  const queue = new Set<() => void>();
  const host: Partial<ServerConnection> = {
    clientId: { address: '', connection: {} },
    budget: new MemoryBudget(),
    windowReserve: { initial: 100, max: 100, spareBytes: 0 },
    forgetStream() {},
    later(work) {
      queue.add(work);
      return () => void queue.delete(work);
    },
  };
  const head = { headers: {}, rawHeaders: [], contentLength: undefined };
  const stream = new ServerStream(host as ServerConnection, 1, head, false);
  stream.pause();
  stream.receive(Buffer.from('a'), 1, false);
  stream.resume();
  assert.equal(queue.size, 1);
  stream.close();
  assert.equal(queue.size, 0);
});
