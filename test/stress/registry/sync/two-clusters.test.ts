/** Two clusters of three follow each other, with 40 ms in each direction between them. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { promisify } from 'node:util';
import type { ObserverList } from '@muster/contract';
import { connect } from '@muster/sdk';
import { deregisterInstance, overrideInstance, send } from '@muster/sdk/admin';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { Child } from '../../../support/child.ts';
import { startMuster } from '../../../support/muster.ts';
import { awaitOutput } from '../../../support/musterd-proxy.ts';
import { freePorts } from '../../../support/ports.ts';
import { MUSTERCTL, MUSTERD } from '../../../support/programs.ts';
import { IS_STRESS, stressTest, stressTimeLimit } from '../../../support/stress.ts';
import {
  awaitIds,
  awaitState,
  declare,
  Link,
  listIds,
  listInstances,
  QUIET,
  startSync,
} from '../../../support/sync.ts';
import { until } from '../../../support/until.ts';

const link = new Link(40);
const children: Child[] = [];
const keep = (child: Child) => children[children.push(child) - 1] as Child;

/** Each side has three instances of `orders` in one process, which the other side reaches through an edge proxy. */
async function startSide(name: string) {
  const cluster = await startMuster(3);
  const { endpoints } = cluster;
  const muster = connect({ endpoints, ...QUIET });
  const [edge, ...ports] = await freePorts(4);
  const code = `Promise.all([${ports}].map((port) => events.once(http.createServer((_, response) =>
    setTimeout(() => response.end('${name}'), 5)).listen(port, '127.0.0.1'), 'listening'))).then(() => console.log('ready'))`;
  const serve = async () => {
    const child = keep(new Child(process.execPath, ['-e', code]));
    await awaitOutput(child, /ready/);
    return child;
  };
  const proxy = keep(
    new Child(process.execPath, [MUSTERD, 'proxy', `--listen=${edge}`], {
      env: { MUSTER_ENDPOINTS: `${endpoints}` },
    }),
  );
  const [servers] = await Promise.all([serve(), awaitOutput(proxy, /serves all/)]);
  for (const port of ports) await declare(muster, 'orders', `p${port}`, { url: `http://127.0.0.1:${port}` });
  const [via, ...from] = await Promise.all([`http://127.0.0.1:${edge}`, ...endpoints].map(link.expose));
  const call = async (host = 'orders') => (await muster.fetch(`http://${host}.muster/`)).text();
  return {
    name,
    cluster,
    muster,
    servers,
    serve,
    call,
    flags: [`--from=${from}`, `--via=${via}`, `--name=${name}`],
  };
}

const [eu, us] = await Promise.all([startSide('eu'), startSide('us')]);
type Side = typeof eu;
const onBoth = <T>(work: (side: Side, other: Side) => T) => Promise.all([work(eu, us), work(us, eu)]);
await onBoth(({ cluster }, { flags }) => keep(startSync(cluster.endpoints, ['cluster', ...flags])));
after(async () => {
  await onBoth(({ muster }) => muster.close());
  await Promise.all([
    ...children.map((one) => one.stop('SIGKILL')),
    link.close(),
    onBoth(({ cluster }) => cluster.close()),
  ]);
});

test("each has the other's own instances, and calls them only by their cluster's name", async () => {
  await onBoth(async ({ name, muster, call }, other) => {
    await awaitState(muster, 'synced');
    const ids = await listIds(other.muster, 'orders', 'local');
    assert.deepEqual(
      await listIds(muster, 'orders', other.name),
      ids.map((id) => `${id}@${other.name}`),
    );
    for (let i = 0; i < 100; i++) assert.equal(await call(), name);
    assert.equal(await call(`orders.${other.name}.cluster`), other.name);
  });
});

test('when all local instances die no call fails, and calls return when they are back', async () => {
  const answers = new Map<string, number>();
  let isDone = false;
  const callers = Array.from({ length: 20 }, async () => {
    while (!isDone) {
      const answer = await us.call().catch((error) => `${error} ${error.cause}`);
      answers.set(answer, (answers.get(answer) ?? 0) + 1);
    }
  });
  const awaitMore = (name: string, least = (answers.get(name) ?? 0) + 300) =>
    until(() => (answers.get(name) ?? 0) > least);
  try {
    await awaitMore('us');
    await us.servers.stop('SIGKILL');
    await awaitMore('eu');
    await us.serve();
    await awaitMore('us');
  } finally {
    isDone = true;
    await Promise.all(callers);
  }
  assert.deepEqual([...answers.keys()], ['us', 'eu']);
});

test('drains on both sides at once do not wait for each other', async () => {
  await onBoth(({ muster }) => declare(muster, 'stock', 'a'));
  await onBoth(async ({ name, muster }, other) => {
    await using view = await other.muster.services.discover('stock', { cluster: name });
    await send(muster, overrideInstance({ service: 'stock', id: 'a' }, { status: 'draining' }));
    await until(
      async () => (await send<ObserverList>(muster, { path: '/v1/services/stock/observers' })).body.allSeen,
    );
    assert.equal(view.all[0]?.status, 'draining');
  });
});

stressTest(
  'a cut link removes nothing and slows neither side, and both agree soon after it heals',
  async (t) => {
    /** Returns the mean time of a registration and a call. */
    const work = async ({ name, muster, call }: Side, forMs: number) => {
      let rounds = 0;
      for (const endMs = performance.now() + (IS_STRESS ? forMs : 100); performance.now() < endMs; rounds++) {
        await declare(muster, 'busy', 'a', { version: `${rounds}` });
        assert.equal(await call(), name);
      }
      return forMs / rounds;
    };
    const listCopies = () =>
      onBoth(({ muster }, { name }) =>
        Promise.all(['orders', 'stock'].map((one) => listInstances(muster, one, name))),
      );
    const [before, usualMs] = [await listCopies(), await onBoth((side) => work(side, 10_000))];
    link.cut();
    const cutMs = await onBoth((side) => work(side, 300_000));
    await onBoth(async ({ muster }) => {
      await declare(muster, 'stock', 'b');
      await send(muster, deregisterInstance({ service: 'stock', id: 'a' }));
      await awaitState(muster, 'unreachable');
    });
    assert.deepEqual(await listCopies(), before);
    link.heal();
    const healedMs = performance.now();
    await onBoth(({ muster }, { name }) => awaitIds(muster, 'stock', ['b', `b@${name}`]));
    const tookMs = performance.now() - healedMs;
    if (IS_STRESS)
      t.diagnostic(
        `a round took ${usualMs} ms, and ${cutMs} ms during the cut; they agreed after ${tookMs} ms`,
      );
    stressTimeLimit(tookMs, 5000);
    stressTimeLimit(Math.max(...cutMs), 1.2 * Math.max(...usualMs));
  },
);

stressTest('a restore of one side is followed in both directions', async () => {
  const { members, endpoints } = eu.cluster;
  const file = join(temporaryDirectory('backup'), 'eu.db');
  const run = (...args: string[]) =>
    promisify(execFile)(MUSTERCTL, ['--dial-timeout=60s', 'snapshot', ...args]);
  await run('save', file, `--endpoints=${endpoints[await eu.cluster.leader()]}`);
  await onBoth(async ({ muster }, { name }) => {
    await declare(muster, 'stock', 'c');
    await send(muster, deregisterInstance({ service: 'stock', id: 'b' }));
    await awaitIds(muster, 'stock', ['c', `c@${name}`]);
  });
  await Promise.all(members.map((member) => member.stop('SIGKILL')));
  const initial = `--initial-cluster=${members.map(({ name, peerUrl }) => `${name}=${peerUrl}`)}`;
  for (const { name, peerUrl, dataDir } of members) {
    rmSync(dataDir, { recursive: true });
    await run(
      'restore',
      file,
      `--name=${name}`,
      `--data-dir=${dataDir}`,
      initial,
      `--initial-advertise-peer-urls=${peerUrl}`,
    );
  }
  await Promise.all(members.map((member) => member.start()));
  await awaitIds(eu.muster, 'stock', ['b', 'c@us']);
  await awaitIds(us.muster, 'stock', ['b@eu', 'c']);
  await onBoth(({ muster }) => awaitState(muster, 'synced'));
});
