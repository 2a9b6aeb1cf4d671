/** A call in a lane has one `traceparent`, in the trace of its request. test/stress/calls/stacks/tracers.test.ts has the real tracers. */
import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { createServer, get } from 'node:http';
import { json } from 'node:stream/consumers';
import { after, before, describe, test } from 'node:test';
import { type Client, connect } from '@muster/sdk';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { addInstance, listen } from '../../support/musterd-proxy.ts';

const ECHO = 'http://echo.muster';
const LANE = 'muster-lane=alice';
const formatParent = (digit: string, flags = '01') => `00-${digit.repeat(32)}-${digit.repeat(16)}-${flags}`;

let cluster: MusterCluster;
let muster: Client;
let relay: string;
let hangsUpOnce = false;

const fetchEcho = async (headers = {}) => (await muster.fetch(ECHO, { headers })).json();
const WAYS: Record<string, () => Promise<unknown>> = {
  fetch: fetchEcho,
  agent: async () => json((await once(get(ECHO, { agent: muster.agent }), 'response'))[0]),
  getLaneHeaders: async () => muster.lowLevel.getLaneHeaders(() => undefined),
};

before(async () => {
  cluster = await startMuster(1, { flags: ['--allow-lanes'] });
  muster = connect({ endpoints: cluster.endpoints });

  // Node joins several lines of a header with a comma and a space.
  const echo = createServer(({ headers: { baggage, traceparent, tracestate } }, response) => {
    if (hangsUpOnce) response.destroy();
    else response.end(JSON.stringify({ baggage, traceparent, tracestate }));
    hangsUpOnce = false;
  });
  await addInstance(muster, 'echo', echo);

  const server = createServer(async ({ url = '' }, response) =>
    response.end(JSON.stringify(await WAYS[url.slice(1)]?.())),
  );
  relay = `http://127.0.0.1:${(await listen(server)).port}`;
  await muster.services.register({ name: 'relay', server, ttl: '10m', shutdown: false });
});
after(async () => {
  await muster?.close();
  await cluster?.close();
});

async function assertTraceIsPassedOn(way: string): Promise<void> {
  const ask = async (headers: Record<string, string>) => (await fetch(`${relay}/${way}`, { headers })).json();
  const trace = { traceparent: formatParent('1', '02'), tracestate: 'a=1' };

  assert.deepEqual(await ask({ ...trace, baggage: LANE }), {
    baggage: LANE,
    traceparent: formatParent('1', '00'),
    tracestate: `${LANE},a=1`,
  });
  assert.deepEqual(await ask(trace), {});
}

for (const way of Object.keys(WAYS))
  test(`without a tracer, ${way} passes a request's trace on, but only in a lane`, () =>
    assertTraceIsPassedOn(way));

for (const isPolite of [true, false])
  describe(`under a tracer of undici that adds its headers ${isPolite ? 'unless there is a traceparent' : 'always'}`, () => {
    const trace = new AsyncLocalStorage<string>();
    const addHeaders = (message: unknown) => {
      const { headers } = (message as { request: { headers: string[] } }).request;
      const digit = trace.getStore();
      if (!digit || (isPolite && headers.includes('traceparent'))) return;
      headers.push('traceparent', formatParent(digit, '03'), 'tracestate', 'tracer=new');
    };
    const expectTrace = (digit: string) => ({
      baggage: LANE,
      traceparent: formatParent(digit),
      tracestate: `${LANE},tracer=new`,
    });
    before(() => subscribe('undici:request:create', addHeaders));
    after(() => unsubscribe('undici:request:create', addHeaders));

    test("a call in a lane has the tracer's headers, and other calls are untouched", async () => {
      assert.deepEqual(
        await trace.run('2', fetchEcho, { tracestate: `tracer=old,${LANE}` }),
        expectTrace('2'),
      );
      assert.deepEqual(await trace.run('2', fetchEcho), {
        traceparent: formatParent('2', '03'),
        tracestate: 'tracer=new',
      });
    });

    test("the tracer decides about the caller's own traceparent", async () => {
      assert.deepEqual(await trace.run('2', fetchEcho, expectTrace('3')), expectTrace(isPolite ? '3' : '2'));
    });

    test('a retry stays in its trace, although another trace has opened the connection', async () => {
      await trace.run('4', fetchEcho);
      hangsUpOnce = true;
      assert.deepEqual(await trace.run('5', fetchEcho, { baggage: LANE }), expectTrace('5'));
    });

    test("a call that the tracer ignores has its request's trace", () => assertTraceIsPassedOn('fetch'));
  });
