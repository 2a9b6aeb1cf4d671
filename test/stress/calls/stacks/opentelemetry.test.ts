/** Traces as a collector receives them from OpenTelemetry's Node SDK, with its instrumentations and without. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { after, before, describe, it } from 'node:test';
import { type Client, connect } from '@muster/sdk';
import { NAMES } from '../../../../apps/dev/src/release/published.ts';
import { serveV1, type TestServer } from '../../../../packages/gateway/test/v1-harness.ts';
import { envOf, installExample } from '../../../interop/calls/stacks/stack.ts';
import { Child } from '../../../support/child.ts';
import { freePorts } from '../../../support/ports.ts';
import { until } from '../../../support/until.ts';
import { describeLanes } from './lanes-suite.ts';

/** A span in OTLP's JSON, as far as it is needed here. */
type Attributed = { readonly attributes: { key: string; value: Record<string, unknown> }[] };
type Span = Attributed & {
  readonly name: string;
  readonly traceId: string;
  readonly spanId: string;
  readonly parentSpanId?: string;
  readonly kind: number;
  readonly status: { readonly code?: number; readonly message?: string };
  readonly events: Attributed[];
};
type Export = { resourceSpans: { scopeSpans: { spans: Span[] }[] }[] };
const SERVER = 2;
const CLIENT = 3;
const ERROR = 2;

const WAYS = ['fetch', 'view', 'install', 'agent', 'agent-with-rendered-head', 'global-agent'];

/** Begins all lasting work inside the span `chores`, and makes each call inside a span that is named after it. */
const CALLER = `
  import { subscribe } from 'node:diagnostics_channel';
  import { once } from 'node:events';
  import http from 'node:http';
  import { connect } from '${NAMES.sdk}';
  import { trace } from '@opentelemetry/api';

  const tracer = trace.getTracer('test');
  const run = process.argv[2];
  const inSpan = (name, work) =>
    tracer.startActiveSpan(run + ' ' + name, (span) => work().finally(() => span.end()));
  const muster = connect({ logger: { info() {}, warn() {} } });
  muster.install();

  const server = http.createServer((request, response) => {
    if (request.url === '/healthz') server.emit('checked');
    if (request.url === '/cut') response.write('half', () => response.destroy());
    else if (request.url !== '/hang') response.writeHead(request.url === '/500' ? 500 : 200).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = 'http://127.0.0.1:' + server.address().port;
  // A lock is renewed over HTTP, where the instrumentation of undici sees it.
  const renewed = Promise.withResolvers();
  subscribe('undici:request:create', ({ request }) => /keepalive/i.test(request.path) && renewed.resolve());
  const heard = Promise.withResolvers();
  await inSpan('chores', async () => {
    await muster.kv.get('greeting');
    const view = await muster.services.discover(run);
    view.on('change', () => heard.resolve(tracer.startSpan(run + ' listener').end()));
    await muster.services.register({ name: run, id: 'own', url, ttl: '2s', check: { http: '/healthz', interval: '20ms' } });
    await muster.lock(run, { ttl: '2s' });
  });

  const get = (url, options) =>
    new Promise((resolve, reject) => {
      http.get(url, options, (response) => resolve(once(response.resume(), 'end'))).on('error', reject);
    });
  const stale = { traceparent: '00-' + '1'.repeat(32) + '-' + '1'.repeat(16) + '-01' };
  const ways = {
    fetch: async (url, signal) => (await muster.fetch(url, { signal, headers: stale })).text(),
    view: async (url, signal) => {
      const view = await muster.services.discover(url.hostname.split('.')[0]);
      await (await view.fetch(url, { signal })).text();
    },
    install: async (url, signal) => (await fetch(url, { signal })).text(),
    agent: (url, signal) => get(url, { agent: muster.agent, signal, headers: stale }),
    // Node renders these heads before the request reaches an agent. The instrumentation cannot take a list.
    'agent-with-rendered-head': (url, signal) => {
      const list = ['Host', url.host, 'Traceparent', stale.traceparent];
      return get(url, { agent: muster.agent, signal, headers: run === 'bare' ? list : { expect: '100-continue' } });
    },
    'global-agent': (url, signal) => get(url, { signal }),
  };
  for (const [way, ask] of Object.entries(ways)) {
    const call = (name, service, path, signal) =>
      inSpan(way + ' ' + name, () => ask(new URL(path, 'http://' + service + '.muster'), signal).catch(() => {}));
    // A critical instance is tried only after the other.
    const name = run + '-' + way;
    await muster.services.register({ name, id: 'dead', url: 'http://127.0.0.1:2' });
    await muster.services.register({ name, id: 'alive', url, health: 'critical' });
    await call('plain', 'orders', '/today?token=secret');
    await call('retry', name, '/');
    await call('missing', 'nobody', '/');
    await call('500', name, '/500');
    await call('cut', name, '/cut');
    const cancel = new AbortController();
    server.on('request', (request) => request.url === '/hang' && cancel.abort());
    await call('cancelled', name, '/hang', cancel.signal);
  }
  await Promise.all([renewed.promise, heard.promise]);
  await once(server, 'checked');
  await once(server, 'checked');
  await inSpan('end', async () => {});`;
const BARE = `
  import { NodeSDK } from '@opentelemetry/sdk-node';
  new NodeSDK({ instrumentations: [] }).start();`;

const spans: Span[] = [];
const collector = createServer(async (request, response) => {
  const { resourceSpans } = (await json(request)) as Export;
  spans.push(...resourceSpans.flatMap(({ scopeSpans }) => scopeSpans.flatMap((scope) => scope.spans)));
  response.end('{}');
});
const children: Child[] = [];
let registry: TestServer;
let muster: Client;
let cwd: string;
let env: NodeJS.ProcessEnv;

function start(setUp: string, ...program: string[]): Child {
  children.push(new Child(process.execPath, ['--import', setUp, ...program], { cwd, env }));
  return children.at(-1) as Child;
}

const attributesOf = ({ attributes }: Attributed) =>
  Object.fromEntries(attributes.map(({ key, value }) => [key, Object.values(value)[0]]));
const named = (name: string) => spans.find((span) => span.name === name) ?? assert.fail(`no span ${name}`);
const traceOf = ({ traceId }: Span) => spans.filter((span) => span.traceId === traceId);
const childOf = ({ spanId }: Span) =>
  until(() => spans.find((span) => span.parentSpanId === spanId) ?? false);

before(async () => {
  cwd = await installExample('opentelemetry');
  writeFileSync(join(cwd, 'caller.js'), CALLER);
  writeFileSync(join(cwd, 'bare.js'), BARE);
  registry = await serveV1({ deps: { queryPeers: async () => [] } });
  await once(collector.listen(0, '127.0.0.1'), 'listening');
  const endpoints = [`http://127.0.0.1:${registry.port}`];
  env = {
    ...envOf(endpoints),
    PORT: String((await freePorts(1))[0]),
    OTEL_EXPORTER_OTLP_ENDPOINT: `http://127.0.0.1:${(collector.address() as AddressInfo).port}`,
    OTEL_EXPORTER_OTLP_PROTOCOL: 'http/json',
    OTEL_BSP_SCHEDULE_DELAY: '50',
    OTEL_METRICS_EXPORTER: 'none',
    OTEL_LOGS_EXPORTER: 'none',
  };
  muster = connect({ endpoints });
  const all = await muster.services.discover('*');
  const servers = ['orders.js', 'shop.js'].map((file) => start('./instrumentation.js', file));
  for (const server of servers) await server.ready(async () => assert.equal(all.instances.length, 2), 60_000);
  const callers = { instrumented: './instrumentation.js', bare: './bare.js' };
  await Promise.all(
    Object.entries(callers).map(([run, setUp]) =>
      start(setUp, 'caller.js', run).ready(async () => named(`${run} end`), 60_000),
    ),
  );
});
after(async () => {
  await Promise.all(children.map((child) => child.stop('SIGKILL')));
  await muster?.close();
  await registry?.stop();
  collector.close().closeAllConnections();
});

it('is an optional peer, which the SDK does not import', () => {
  const sdk = join(cwd, 'node_modules', NAMES.sdk);
  const { peerDependenciesMeta } = JSON.parse(readFileSync(join(sdk, 'package.json'), 'utf8'));
  assert.deepEqual(peerDependenciesMeta['@opentelemetry/api'], { optional: true });
  for (const file of globSync('dist/**/*.{js,cjs,ts,cts}', { cwd: sdk }))
    assert.doesNotMatch(readFileSync(join(sdk, file), 'utf8'), /["']@opentelemetry\//, file);
});

it("continues the trace of the example's shop in its orders", async () => {
  const [traceId, spanId] = ['a'.repeat(32), 'b'.repeat(16)];
  const headers = { traceparent: `00-${traceId}-${spanId}-01` };
  assert.equal(await (await fetch(`http://127.0.0.1:${env.PORT}/`, { headers })).text(), '3 orders');
  const shop = await childOf({ spanId } as Span);
  const call = await childOf(shop);
  const orders = await childOf(call);
  assert.deepEqual([call.name, orders.kind, traceOf(shop).length], ['GET orders', SERVER, 3]);
});

for (const run of ['instrumented', 'bare']) {
  describe(`a caller that is ${run}`, () => {
    const callOf = (way: string, name: string) => {
      const trace = traceOf(named(`${run} ${way} ${name}`));
      const [call, ...others] = trace.filter((span) => 'service.peer.name' in attributesOf(span));
      assert.ok(call && others.length === 0, `${way} ${name}: ${trace.map((span) => span.name)}`);
      return { call, values: attributesOf(call) };
    };

    for (const way of WAYS) {
      it(`names the service and the instance, which continues the trace: ${way}`, async () => {
        await using orders = await muster.services.discover('orders');
        const { id, url = '' } = orders.instances[0] ?? {};
        const { call, values } = callOf(way, 'plain');
        assert.deepEqual([call.name, call.kind, call.status.code ?? 0], ['GET orders', CLIENT, 0]);
        assert.deepEqual(values, {
          'http.request.method': 'GET',
          'url.full': 'http://orders.muster/today',
          'server.address': 'orders.muster',
          'server.port': 80,
          'service.peer.name': 'orders',
          'muster.instance.id': id,
          'network.peer.address': '127.0.0.1',
          'network.peer.port': Number(new URL(url).port),
          'http.response.status_code': 200,
        });
        assert.equal((await childOf(call)).kind, SERVER);
      });

      it(`shows retries and failures: ${way}`, () => {
        const { call, values } = callOf(way, 'retry');
        const failed = call.events
          .map(attributesOf)
          .map((one) => [one['muster.instance.id'], one['error.type']]);
        assert.deepEqual(failed, [['dead', 'ECONNREFUSED']]);
        assert.deepEqual([values['muster.instance.id'], values['http.request.resend_count']], ['alive', 1]);
        const outcomes = ['retry', 'missing', '500', 'cut', 'cancelled'].map((name) => {
          const ended = callOf(way, name);
          return ended.call.status.code === ERROR ? ended.values['error.type'] : 'no error';
        });
        assert.match(outcomes.join(), /^no error,NO_INSTANCE,500,(UND_ERR_SOCKET|ECONNRESET),no error$/);
        assert.match(
          callOf(way, 'missing').call.status.message ?? '',
          /^no instance of nobody is registered/,
        );
      });
    }

    it('keeps its chores out of the trace that began them, and its listeners can trace', () => {
      const paths = traceOf(named(`${run} chores`)).flatMap((span) => attributesOf(span)['url.path'] ?? []);
      // The program has waited for these: the read, and the lease and the key of the lock.
      assert.deepEqual([...new Set(paths)].sort(), run === 'bare' ? [] : ['/v1/kv', '/v1/leases', '/v1/txn']);
      assert.equal(traceOf(named(`${run} listener`)).length, 1);
    });
  });
}

it('starts no trace for a renewal, a watch or a health check, in the client or in the server', () => {
  const roots = spans.filter(
    ({ parentSpanId, name }) => !parentSpanId && !/^(instrumented|bare) /.test(name),
  );
  assert.deepEqual(roots.map(attributesOf), []);
  assert.deepEqual(
    spans.map(attributesOf).filter((values) => values['url.path'] === '/healthz'),
    [],
  );
});

describeLanes(() => cwd);
