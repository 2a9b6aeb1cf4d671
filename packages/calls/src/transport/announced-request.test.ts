/** Elastic APM 4.18.0 and New Relic 14.5.1 follow these channels. `test/stress/calls/stacks/tracers.test.ts` runs the tracers themselves. */
import assert from 'node:assert/strict';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { constants, createServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import type { AnnouncedRequest } from './announced-request.ts';
import { Http2Pool } from './http2-pool.ts';

type Message = { readonly request: AnnouncedRequest; readonly response?: { readonly statusCode: number } };

test('a tracer of undici sees a request over HTTP/2 to its end, and adds its header', async (t) => {
  const server = createServer(({ url, headers, stream }, response) => {
    stream.on('error', () => {});
    if (url === '/reset') stream.close(constants.NGHTTP2_INTERNAL_ERROR);
    else response.writeHead(201).end(`${headers.traceparent}`);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const pool = new Http2Pool(origin, undefined);
  t.after(() => pool.close().then(() => server.close()));

  const seen: string[] = [];
  for (const event of ['create', 'headers', 'trailers', 'error']) {
    const trace = (message: unknown) => {
      const { request, response } = message as Message;
      if (request.origin !== origin) return;
      if (event === 'create') request.addHeader('traceparent', 'of the tracer');
      seen.push(`${event} ${response?.statusCode ?? request.path}`);
    };
    subscribe(`undici:request:${event}`, trace);
    t.after(() => unsubscribe(`undici:request:${event}`, trace));
  }

  const headers = ['accept', 'text/plain'];
  const { body } = await pool.request({ origin, method: 'GET', path: '/good', headers });
  assert.equal(await body.text(), 'of the tracer');
  await assert.rejects(pool.request({ origin, method: 'GET', path: '/reset', headers }));

  assert.deepEqual(seen, ['create /good', 'headers 201', 'trailers /good', 'create /reset', 'error /reset']);
  assert.deepEqual(headers, ['accept', 'text/plain']);
});
