/**
 * Fails when Node or a library drops a private name. The libraries that only users install are tried for real elsewhere: msw,
 * nock, Next.js and `@opentelemetry/core` in `test/interop/calls/stacks`, and `signal-exit` in `test/system/sdk/shutdown.test.ts`.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import https from 'node:https';
import type { AddressInfo } from 'node:net';
import { isReadable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { Agent as UndiciAgent } from '@muster/calls/undici';
import { getGlobalDispatcher, setGlobalDispatcher } from '@muster/calls/undici-web';
import { ROOT_CONTEXT, type Span, type TracerProvider, trace } from '@opentelemetry/api';
import {
  type AgentWithAddRequest,
  failRequest,
  GLOBAL_DISPATCHER,
  IS_READABLE,
  isFromHttps,
  keepCatching,
  listHandles,
  OPEN_TELEMETRY,
  readHead,
  rewriteHead,
  SPAN_KEY,
} from './private-names.ts';

const createAgent = (addRequest: AgentWithAddRequest['addRequest']) =>
  ({ addRequest }) as AgentWithAddRequest;

test('an agent gets each request, learns its protocol, and can fail it without a socket', async () => {
  for (const client of [http, https]) {
    const agent = createAgent((request, options) =>
      failRequest(request, new Error(`https: ${isFromHttps(options)}`)),
    );
    const [error] = await once(client.get({ agent }), 'error');
    assert.equal(error.message, `https: ${client === https}`);
  }
});

test('a server is among the handles, and gets a head that was edited after it was rendered', async (t) => {
  const server = http.createServer((request, response) => response.end(request.url)).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  assert.ok(listHandles().includes(server));
  const request = http.request({
    host: '127.0.0.1',
    port: (server.address() as AddressInfo).port,
    path: '/before',
    agent: false,
  });
  request.flushHeaders();
  rewriteHead(request, (head) => head.replace('/before', '/afterwards'));
  assert.match(readHead(request), /^GET \/afterwards .*\r\nConnection: close\r\n\r\n$/s);
  const [response] = await once(request.end(), 'response');
  assert.equal(await text(response), '/afterwards');
  assert.equal(Reflect.get(request, 'res'), response);
});

test('a response knows the head that it has written', () => {
  const response = new http.ServerResponse({ method: 'GET' } as http.IncomingMessage);
  assert.match(readHead(response.writeHead(200, { a: 'b' })), /^a: b\r$/m);
});

test('Node has the listener by which it stops catching a signal', () => {
  const release = keepCatching('SIGHUP');
  assert.ok(release);
  release();
});

test('a stream can say that it is readable', () => {
  assert.equal(isReadable({ [IS_READABLE]: true } as never), true);
});

test('undici keeps the global dispatcher under its symbol', (t) => {
  const before = getGlobalDispatcher();
  t.after(() => setGlobalDispatcher(before));
  const own = new UndiciAgent();
  setGlobalDispatcher(own);
  assert.equal(Reflect.get(globalThis, GLOBAL_DISPATCHER), own);
});

test("OpenTelemetry's API publishes its provider, and finds a span under the key", (t) => {
  t.after(() => trace.disable());
  trace.setGlobalTracerProvider({ getTracer: () => 'own' } as unknown as TracerProvider);
  assert.equal(Reflect.get(globalThis, OPEN_TELEMETRY).trace.getTracer(), 'own');
  const span = {} as Span;
  assert.equal(trace.getSpan(ROOT_CONTEXT.setValue(SPAN_KEY, span)), span);
});
