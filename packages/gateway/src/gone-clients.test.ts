/** The store stops work for a caller that is `aborted`, such as the check of its token, so each kind of stream must say so. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { KvError } from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import { WebSocket } from 'ws';
import { RealClock } from '../../../test/support/real-clock.ts';
import { until } from '../../../test/support/until.ts';
import { StoreApi } from '../../kv/test/store-api.ts';
import { RawStream, startServer } from '../test/gateway-harness.ts';

/** Each opens a stream, and returns the function that abandons it. */
const CLIENTS: Record<string, (port: number) => Promise<() => void>> = {
  'a JSON stream': async (port) => {
    const stream = new RawStream(port, '/v3/lease/keepalive');
    stream.send('{"ID":7}');
    return () => stream.close();
  },
  'an HTTP watch': async (port) => {
    const stream = new RawStream(port, '/v1/watch?prefix=a', 'Accept: text/event-stream\r\n', 'GET');
    stream.endInput();
    return () => stream.close();
  },
  'a WebSocket': async (port) => {
    const ws = new WebSocket(`ws://127.0.0.1:${port}/v1/watch`, 'watch.v1+json');
    await once(ws, 'open');
    ws.send('{"t":"hello","v":1}');
    return () => ws.terminate();
  },
};

for (const [kind, open] of Object.entries(CLIENTS)) {
  test(`the first call of ${kind} learns that its client has gone`, async (t) => {
    const api = new StoreApi(new RealClock());
    const server = await startServer({ api });
    const answer = Promise.withResolvers<never>();
    t.after(() => {
      answer.reject(new KvError('CANCELED'));
      return server.stop();
    });
    const asked = Promise.withResolvers<EtcdCallOptions>();
    const wait = (options: EtcdCallOptions) => {
      asked.resolve(options);
      return answer.promise;
    };
    Object.assign(api, {
      status: wait,
      leaseKeepAlive: (_: unknown, options: EtcdCallOptions) => wait(options),
    });
    const abandon = await open(server.port);
    const { caller } = await asked.promise;
    const wasOver = caller?.aborted;
    abandon();
    assert.equal(wasOver, false);
    // A departure is a flag and not an event.
    await until(() => caller?.aborted === true);
  });
}
