import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type EventList, REPORT_BYTES_MAX, type Traffic } from '@muster/contract';
import { until } from '../../../../../test/support/until.ts';
import { json, putJson, serveV1, type TestOptions, Watcher } from '../../../test/v1-harness.ts';

const ROW = { service: 'orders', instance: 'a', version: '1', calls: 2, errors: 1, latency: [400, 2] };

async function setup(t: TestContext, options: TestOptions = {}) {
  const server = await serveV1(options);
  t.after(() => server.stop());
  const openCaller = async () => {
    const caller = await Watcher.open(server.port);
    for (const [name, calls] of Object.entries({ orders: true, watched: false })) {
      caller.send({ t: 'sub', id: name, sel: { service: { name, calls } }, snapshot: true });
      await caller.find('snap');
    }
    return caller;
  };
  return {
    ...server,
    openCaller,
    readRows: async () => (await json<Traffic>(server.ask('/v1/traffic'))).rows,
  };
}

/** The pong shows that the frame was handled, and that the socket is still open. */
async function send(caller: Watcher, frame: unknown): Promise<void> {
  caller.send(frame);
  caller.send({ t: 'ping', n: 1 });
  await caller.find('pong');
}

test('a bad report is dropped and counted, and its socket stays open', async (t) => {
  const { registry, openCaller, readRows } = await setup(t);
  const caller = await openCaller();
  const build = (row: object, rest = {}) => ({ t: 'report', ...rest, rows: [{ ...ROW, ...row }] });
  const wrong = [
    { calls: -1 },
    { calls: 1.5 },
    { calls: 1e300 },
    { service: 'a b' },
    { version: 'v'.repeat(500) },
  ];
  const latencies = [[400], [400, 3], [1e6, 1], [-5, 1], [400, -1], [0.5, 1]];
  const frames = {
    malformed: [
      '{"t":"report","rows":[',
      `{"t":"report","rows":${'['.repeat(10_000)}${']'.repeat(10_000)}}`,
      { t: 'report' },
      { rows: [ROW], t: 'report' },
      ...wrong.map((row) => build(row)),
      ...latencies.map((latency) => build({ latency })),
    ],
    oversized: [build({ version: 'v'.repeat(REPORT_BYTES_MAX) })],
    forbidden: [build({ service: 'vault' }), build({ service: 'watched' }), build({}, { ns: 'other' })],
    accepted: [build({ newerField: 1 }, { newerField: 1 })],
  };
  const expected = { ...registry.traffic.reports };
  for (const result of ['malformed', 'oversized', 'forbidden', 'accepted'] as const)
    for (const frame of frames[result]) {
      await send(caller, frame);
      expected[result]++;
      assert.deepEqual(registry.traffic.reports, expected, JSON.stringify(frame).slice(0, 200));
    }
  assert.deepEqual(
    (await readRows()).map(({ service, calls, errors }) => [service, calls, errors]),
    [['orders', 2, 1]],
  );
});

test('connections of plain TCP are reported under their own status', async (t) => {
  const { openCaller, readRows } = await setup(t);
  const statuses = { connected: 1, refused: 1 };
  await send(await openCaller(), { t: 'report', rows: [{ ...ROW, statuses }] });
  assert.deepEqual((await readRows())[0]?.statuses, statuses);
});

test('a server without rows of traffic asks for no reports, and takes none', async (t) => {
  const { registry, openCaller, readRows } = await setup(t, { deps: { trafficRows: 0 } });
  const caller = await openCaller();
  assert.doesNotMatch(JSON.stringify(caller.frames), /reportMs/);
  await send(caller, { t: 'report', rows: [ROW] });
  assert.deepEqual([await readRows(), registry.traffic.reports.forbidden], [[], 1]);
});

test('a server asks for fewer reports while many clients send them', async (t) => {
  const { registry, openCaller } = await setup(t);
  const [first, ...others] = await Promise.all(Array.from({ length: 51 }, openCaller));
  const report = (caller = first as Watcher) => send(caller, { t: 'report', rows: [ROW] });
  await report();
  await Promise.all(others.map(report));
  await report();
  for (const { ws } of others) ws.close();
  await until(() => registry.traffic.reporters === 1);
  await report();
  assert.deepEqual(JSON.stringify(first?.frames).match(/(?<="reportMs":)\d+/g), ['1000', '2000', '1000']);
});

test('`since` takes a period or a time, and a query that means nothing says why', async (t) => {
  const { registry, ask } = await setup(t);
  registry.events.record(() => true);
  t.after(() => registry.close());
  await ask('/v1/services/orders/instances/a', putJson({ url: 'http://10.0.0.1' }));
  const count = async (since: string) =>
    (await json<EventList>(ask(`/v1/events?since=${since}`))).events.length;
  const counts = await Promise.all(['1h', '7d', '2020-01-01', '2999-01-01T00:00:00Z'].map(count));
  assert.deepEqual(counts, [1, 1, 1, 0]);
  for (const [query, detail] of [
    ['since=2020-01-01T00:00:00', /a period such as 1h/],
    ['wait=1s', /wait requires after/],
    ['before=aaa&after=bbb', /exclude each other/],
  ] as const)
    assert.match(String((await json(ask(`/v1/events?${query}`))).detail), detail);
});
