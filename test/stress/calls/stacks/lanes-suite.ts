/** Lanes under real tracers, and what tells a developer where a lane was lost. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import { createServer as createTcpServer } from 'node:net';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { type Client, connect } from '@muster/sdk';
import { listLanes, send } from '@muster/sdk/admin';
import { NAMES } from '../../../../apps/dev/src/release/published.ts';
import { envOf } from '../../../interop/calls/stacks/stack.ts';
import { Child } from '../../../support/child.ts';
import { goProgram } from '../../../support/go.ts';
import { type MusterCluster, startMuster } from '../../../support/muster.ts';
import {
  awaitOutput,
  listen,
  NO_PROXY_VARIABLES,
  register,
  startProxy,
} from '../../../support/musterd-proxy.ts';
import { MUSTERD } from '../../../support/programs.ts';
import { pythonProgram } from '../../../support/python.ts';
import { countTraffic } from '../../../support/reports.ts';
import { until } from '../../../support/until.ts';

const PYTHON_SERVICE = fileURLToPath(new URL('../../../tools/foreign/tracers/service.py', import.meta.url));
const TRACED = ['--import', './instrumentation.js'];
const IN_LANE = { baggage: 'muster-lane=alice' };

const NODE_SERVICE = `
  import { createServer } from 'node:http';
  const server = createServer(async (_, response) => response.end(await (await fetch(process.env.NEXT_URL)).text()));
  server.listen(0, '127.0.0.1', () => console.log('http://127.0.0.1:' + server.address().port));`;

/** The first request opens the connection of a driver with callbacks, which all later requests share. */
const DRIVER_SERVICE = `
  import { AsyncResource } from 'node:async_hooks';
  import http from 'node:http';
  import net from 'node:net';
  import { text } from 'node:stream/consumers';
  import { connect } from '${NAMES.sdk}';

  const [muster, url, callbacks] = [connect(), 'http://ratings.muster/', []];
  let connection;
  const query = (callback) => {
    connection ??= net.connect(process.env.DATABASE_PORT, '127.0.0.1').on('data', () => callbacks.shift()());
    callbacks.push(callback);
    connection.write('?');
  };
  const ask = async () => [
    await (await muster.fetch(url)).text(),
    await text(await new Promise((resolve) => http.get(url, { agent: muster.agent }, resolve))),
    await (await fetch(process.env.NEXT_URL)).text(),
  ];
  const server = http.createServer((request, response) => {
    const answer = async () => response.end((await ask()).join());
    query(request.url === '/bound' ? AsyncResource.bind(answer) : answer);
  });
  await muster.services.register({ name: 'driver', server: server.listen(0, '127.0.0.1') });
  console.log('http://127.0.0.1:' + server.address().port);`;

const ask = async (url: string, headers = {}) => (await fetch(url, { headers })).text();
const serve = async (listener: RequestListener) =>
  `http://127.0.0.1:${(await listen(createServer(listener))).port}`;

/** `getCwd` returns the folder in which the example for OpenTelemetry is installed. */
export function describeLanes(getCwd: () => string): void {
  describe('a lane', { concurrency: true }, () => {
    const [python, go] = [pythonProgram('python'), goProgram('traced-service')];
    const [children, clients]: [Child[], Client[]] = [[], []];
    let [cluster, muster] = [] as unknown as [MusterCluster, Client];
    let findUrl: (service: string) => string;
    let tracestate: unknown;

    const openClient = () => clients[clients.push(connect({ endpoints: cluster.endpoints })) - 1] as Client;
    const spawn = (command: string, args: string[], more = {}) => {
      const exporters = {
        OTEL_TRACES_EXPORTER: 'console',
        OTEL_METRICS_EXPORTER: 'none',
        OTEL_LOGS_EXPORTER: 'none',
      };
      const env = { ...envOf(cluster.endpoints), ...NO_PROXY_VARIABLES, ...exporters, ...more };
      return children[children.push(new Child(command, args, { cwd: getCwd(), env })) - 1] as Child;
    };
    const start = async (...how: Parameters<typeof spawn>) =>
      (await awaitOutput(spawn(...how), /^(http:\S+)\n/m))[1] as string;

    before(async () => {
      writeFileSync(join(getCwd(), 'service.js'), NODE_SERVICE);
      writeFileSync(join(getCwd(), 'driver.js'), DRIVER_SERVICE);
      cluster = await startMuster(1, { flags: ['--allow-lanes'] });
      muster = openClient();
      await register(muster, 'ratings', await serve((_, response) => response.end('usual')));
      const url = await serve((_, response) => response.end('copy'));
      await muster.services.register({ name: 'ratings', lane: 'alice', url, ttl: '10m', shutdown: false });
      const upstreams = ['ratings', 'reviews', 'front'].map((name) => `--upstream=${name}`);
      const proxy = await startProxy(cluster.endpoints[0] as string, upstreams);
      children.push(proxy.child);
      findUrl = (service) => `http://127.0.0.1:${proxy.findUpstream(service)}`;
    });
    after(async () => {
      await Promise.all([
        ...children.map((child) => child.stop('SIGKILL')),
        ...clients.map((client) => client.close()),
      ]);
      await cluster?.close();
    });

    it("crosses Python, Go, Node and a service with Bookinfo's headers", {
      skip: !python || !go,
    }, async () => {
      const reviews = await serve(async ({ headers }, response) => {
        tracestate = headers.tracestate;
        const copied = Object.entries(headers).filter(([name]) =>
          /^(traceparent|tracestate|x-request-id)$/.test(name),
        );
        response.end(await ask(findUrl('ratings'), copied));
      });
      await register(muster, 'reviews', reviews);
      // The three tracers call each other directly, so that no proxy restores a header that one of them has dropped.
      const third = await start(process.execPath, [...TRACED, 'service.js'], {
        NEXT_URL: findUrl('reviews'),
      });
      const second = await start(go as string, [], { NEXT_URL: third });
      await register(muster, 'front', await start(python as string, [PYTHON_SERVICE], { NEXT_URL: second }));
      const unsampled = { traceparent: `00-${'1'.repeat(32)}-${'1'.repeat(16)}-00`, tracestate: 'a=1' };
      await until(async () => assert.equal(await ask(findUrl('front'), unsampled), 'usual'));
      assert.equal(tracestate, 'a=1');
      const full = { ...unsampled, tracestate: Array.from({ length: 32 }, (_, i) => `a${i}=1`).join() };
      for (const trace of [{}, unsampled, full, { traceparent: 'none' }]) {
        assert.equal(await ask(findUrl('front'), { ...IN_LANE, ...trace }), 'copy', JSON.stringify(trace));
        assert.equal(await ask(findUrl('front'), trace), 'usual');
      }
    });

    for (const [how, flags, inLane] of [
      ['without a tracer', [], 'copy,copy,usual'],
      ['under OpenTelemetry', TRACED, 'copy,copy,copy'],
    ] as const)
      it(`does not stay with a shared connection ${how}`, async () => {
        const { port } = await listen(createTcpServer((socket) => socket.pipe(socket)));
        const env = { NEXT_URL: findUrl('ratings'), DATABASE_PORT: String(port) };
        const url = await start(process.execPath, [...flags, 'driver.js'], env);
        const trace = {
          traceparent: `00-${'2'.repeat(32)}-${'2'.repeat(16)}-01`,
          tracestate: IN_LANE.baggage,
        };
        assert.equal(await ask(url, { ...IN_LANE, ...trace }), inLane);
        for (let i = 0; i < 3; i++) assert.equal(await ask(url), 'usual,usual,usual');
        assert.equal(await ask(`${url}/bound`, trace), inLane);
      });

    it('names the service that drops it, in the output of its copy and in the list', async (t) => {
      const program = `http.createServer((_, response) => response.end('copy')).listen(process.env.PORT)`;
      const starting = spawn(process.execPath, [MUSTERD, 'run', 'late', '--lane=bob', '--', 'sleep', '600']);
      t.after(() => starting.stop());
      const flags = ['--lane=bob', '--id=mine', '--linger=0', '--finish=0'];
      const copy = spawn(process.execPath, [
        MUSTERD,
        'run',
        'stock',
        ...flags,
        '--',
        process.execPath,
        '-e',
        program,
      ]);
      t.after(() => copy.stop());
      let isDropping = true;
      for (const [name, next] of [
        ['shop', 'cart'],
        ['cart', 'stock'],
      ] as const) {
        const client = openClient();
        const url = await serve(async ({ headers: { baggage = '' } }, response) => {
          const headers = name === 'cart' && isDropping ? {} : { baggage: String(baggage) };
          response.end(await (await client.fetch(`http://${next}.muster/`, { headers })).text());
        });
        await register(client, name, url);
      }
      await register(muster, 'stock', await serve((_, response) => response.end('usual')));
      const enter = async () =>
        (await muster.fetch('http://shop.muster/', { headers: { baggage: 'muster-lane=bob' } })).text();
      assert.equal(await enter(), 'usual');
      await awaitOutput(copy, /is registered at/);
      await awaitOutput(copy, /stock gets no requests in the lane bob.* last reached cart\./);
      await awaitOutput(
        spawn(process.execPath, [MUSTERD, 'ctl', 'lane', 'list']),
        /bob, stock, mine, .*, 0, cart\n/,
      );
      isDropping = false;
      assert.equal(await enter(), 'copy');
      await until(async () => {
        const { instances } = (await send(muster, listLanes({ traffic: true }))).body;
        const { calls, lastReached } = instances.find(({ id }) => id === 'mine') ?? {};
        assert.deepEqual({ calls, lastReached }, { calls: 1, lastReached: ['stock'] });
      });
      assert.deepEqual(await countTraffic(cluster.endpoints[0] as string, 'stock', 'service'), {
        stock: [1, 0],
      });
      assert.doesNotMatch(starting.output, /gets no requests/);
    });
  });
}
