/**
 * Next.js 16.5.3, from one build. What the SDK works around is in its `dist/server/lib`: `patch-fetch.js` rebuilds and
 * caches requests, `dedupe-fetch.js` shares responses, and `start-server.js` exits at a signal.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, type TestContext, test } from 'node:test';
import type { ObserverList } from '@muster/contract';
import { connect } from '@muster/sdk';
import { envOf, installExample, rollingRestart, spawnInstance } from '../../../interop/calls/stacks/stack.ts';
import { Child } from '../../../support/child.ts';
import { startMuster } from '../../../support/muster.ts';
import { freePorts } from '../../../support/ports.ts';
import { stressTest } from '../../../support/stress.ts';
import { until } from '../../../support/until.ts';

const KEYS = Array.from({ length: 20 }, (_, i) => `customer-${i}`);

/** A page that shows the JSON of an expression. */
const page = (expression: string) => `
  import { connection } from 'next/server';
  import { muster } from '../../lib/muster.js';
  const text = async (responded) => (await responded).text();
  export default async function Page() {
    await connection();
    return <output data-json={encodeURIComponent(JSON.stringify(${expression}))} />;
  }`;
const byKey = (options: string) =>
  page(`await Promise.all(${JSON.stringify(KEYS)}.map((affinity) =>
    text(muster.fetch('http://shards.muster/', { affinity, ${options} }))))`);

const PROBES = {
  'app/affinity/page.js': byKey(''),
  'app/cached/page.js': byKey(`cache: 'force-cache'`),
  'app/views/page.js': page(`await Promise.all(['0', '1', '2'].map(async (shard) => {
    const view = await muster.services.discover('shards', { tag: [shard] });
    return text(view.fetch('/')).finally(() => view.close());
  }))`),
  'app/forms/route.js': `
    import { muster } from '../../lib/muster.js';
    export async function POST(incoming) {
      const url = 'http://echo.muster/a?b';
      const made = (body) => new Request(url, { method: 'PUT', body, headers: { 'x-from': 'request' } });
      const view = await muster.services.discover('echo');
      const responses = [
        await muster.fetch(made('1')),
        await muster.fetch(made('2'), { method: 'PATCH', affinity: 'key' }),
        await view.fetch(made('3')),
        await muster.fetch(url, incoming),
      ];
      const uninstall = muster.install();
      responses.push(await fetch(made('5')), await fetch(url));
      uninstall();
      await view.close();
      return Response.json(await Promise.all(responses.map((response) => response.text())));
    }`,
};

const [cwd, cluster] = await Promise.all([installExample('next'), startMuster(1)]);
const muster = connect({ endpoints: cluster.endpoints });
after(() => muster.close().then(() => cluster.close()));

function write(file: string, source: string): void {
  mkdirSync(dirname(join(cwd, file)), { recursive: true });
  writeFileSync(join(cwd, file), source);
}

function next(args: readonly string[], endpoints = cluster.endpoints): Child {
  const env = { ...envOf(endpoints), NEXT_TELEMETRY_DISABLED: '1', CI: '1' };
  return new Child(process.execPath, ['node_modules/next/dist/bin/next', ...args], { cwd, env });
}

async function serve(command: 'start' | 'dev'): Promise<{ child: Child; url: string }> {
  const [port] = await freePorts(1);
  const child = next([command, '--hostname', '127.0.0.1', '--port', String(port)]);
  const url = `http://127.0.0.1:${port}`;
  await child.ready(() => fetch(`${url}/_next/static/none`).then((response) => response.text()), 60_000);
  return { child, url };
}

/** Registers a server of this process. */
async function instance(
  t: TestContext,
  name: string,
  answer: (seen: string) => string | Promise<string>,
  tags: string[] = [],
) {
  const server = createServer(async (request, response) => {
    const { method, url, headers } = request;
    response.end(
      await answer([method, url, headers['x-from'], await text(request)].filter(Boolean).join(' ')),
    );
  }).listen(0, '127.0.0.1');
  const registration = await muster.services.register({ name, server, tags, shutdown: false });
  t.after(async () => {
    await registration.drain();
    server.closeAllConnections();
    await once(server.close(), 'close');
  });
}

for (const [file, source] of Object.entries(PROBES)) write(file, source);
const build = next(['build'], [`http://127.0.0.1:${(await freePorts(1))[0]}`]);
assert.equal(await build.exited, 'exit code 0', `next build needs no registry:\n${build.output}`);
const web = await serve('start');
after(() => web.child.stop('SIGKILL'));

async function shown(path: string): Promise<string[]> {
  const json = /data-json="([^"]*)"/.exec(await (await fetch(web.url + path)).text())?.[1];
  assert.ok(json, web.child.output);
  return JSON.parse(decodeURIComponent(json));
}

const order = () => fetch(`${web.url}/api/orders`, { method: 'POST', body: 'tea' });

test('a route handler recognizes the error for a missing service', async () => {
  assert.deepEqual(await (await order()).json(), { code: 'NO_INSTANCE' });
});

test('a server component calls by name for each request', async (t) => {
  let calls = 0;
  await instance(t, 'orders', (seen) => (seen.startsWith('GET') ? `${seen} ${++calls}` : seen));
  // The server has just found the service empty, and trusts that view until its watch reports the instance.
  await until(async () => (await order()).ok);
  for (const expected of [/GET \/cart 1/, /GET \/cart 2/])
    assert.match(await (await fetch(`${web.url}/cart`)).text(), expected);
});

test('a Request reaches the instance through muster.fetch, view.fetch and install()', async (t) => {
  await instance(t, 'echo', (seen) => seen);
  const response = await fetch(`${web.url}/forms`, {
    method: 'POST',
    body: '4',
    headers: { 'x-from': 'browser' },
  });
  assert.equal(response.status, 200, web.child.output);
  assert.deepEqual(await response.json(), [
    'PUT /a?b request 1',
    'PATCH /a?b request 2',
    'PUT /a?b request 3',
    'POST /a?b browser 4',
    'PUT /a?b request 5',
    'GET /a?b',
  ]);
});

test('calls share a response only if they have the same affinity key and view', async (t) => {
  let calls = 0;
  for (const shard of ['0', '1', '2']) await instance(t, 'shards', () => `${shard}:${++calls}`, [shard]);
  const shardsOf = (answers: readonly string[]) => answers.map((answer) => answer[0]);
  await using view = await muster.services.discover('shards');
  await until(() => view.instances.length === 3);
  const expected = KEYS.map((affinity) => view.pick({ affinity }).tags?.[0]);

  assert.deepEqual(shardsOf(await shown('/affinity')), expected);
  assert.deepEqual(shardsOf(await shown('/views')), ['0', '1', '2']);
  const cached = await shown('/cached');
  assert.deepEqual(shardsOf(cached), expected);
  assert.equal(new Set(cached).size, KEYS.length);
  // Next.js fills its cache in the background.
  await until(async () => {
    const before = calls;
    assert.deepEqual(shardsOf(await shown('/cached')), expected);
    return calls === before;
  });
});

stressTest('a rolling restart fails no call through Next.js', () =>
  rollingRestart({
    muster,
    service: 'orders',
    spawn: () => spawnInstance(cwd, cluster.endpoints, 'orders'),
    call: async () => {
      const response = await order();
      const answer = await response.text();
      assert.equal(response.status, 200, answer);
      return answer;
    },
  }),
);

test('at SIGTERM, Next.js drains, finishes its requests and deregisters', async (t) => {
  const [arrived, mayAnswer] = [Promise.withResolvers<void>(), Promise.withResolvers<string>()];
  await instance(t, 'orders', () => {
    arrived.resolve();
    return mayAnswer.promise;
  });
  await using view = await muster.services.discover('web');
  await until(() => view.instances.length === 1);
  const responded = view.fetch('/api/orders', { method: 'POST' });
  await arrived.promise;
  const exited = web.child.stop();
  await until(() => view.all[0]?.status === 'draining');
  mayAnswer.resolve('late');
  assert.equal(await (await responded).text(), 'late');
  assert.equal(await exited, 'exit code 143');
  assert.ok(!(await muster.services.names()).includes('web'));
  assert.doesNotMatch(web.child.output, /Muster:/);
});

stressTest('edits under next dev leak no client, even without the lines of the example', async (t) => {
  await instance(t, 'edited', () => 'answer');
  for (const file of ['next.config.js', 'instrumentation.js']) rmSync(join(cwd, file));
  const route = (edit: number) => `
    import { connect } from '@muster/sdk';
    connect().install();
    globalThis.wrappers ??= new Set();
    export async function GET() {
      globalThis.wrappers.add(globalThis[Symbol.for('undici.globalDispatcher.2')]);
      const answer = await (await fetch('http://edited.muster/')).text();
      return Response.json([${edit}, answer, globalThis.wrappers.size, process.listenerCount('SIGTERM')]);
    }`;
  write('app/edited/route.js', route(0));
  const { child, url } = await serve('dev');
  t.after(() => child.stop('SIGKILL'));
  const get = async () => (await (await fetch(`${url}/edited`)).json()) as unknown[];
  const [, ...first] = await get();
  assert.deepEqual(first.slice(0, 2), ['answer', 1]);
  for (let edit = 1; edit <= 4; edit++) {
    write('app/edited/route.js', route(edit));
    await until(async () => assert.deepEqual(await get(), [edit, ...first]));
  }
  await until(async () => {
    const response = await fetch(`${cluster.endpoints[0]}/v1/services/edited/observers`);
    assert.equal(((await response.json()) as ObserverList).observers.length, 1);
  });
});
