/** Compares the imported instances with a model of their source, under random changes, outages and kills of real processes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '@muster/base';
import { connect } from '@muster/sdk';
import { overrideInstance, send } from '@muster/sdk/admin';
import type { Child } from '../../../support/child.ts';
import { post } from '../../../support/etcd-json.ts';
import { type MusterCluster, startMuster } from '../../../support/muster.ts';
import { SEED } from '../../../support/stress.ts';
import { declare, Link, listInstances, QUIET, startSync } from '../../../support/sync.ts';
import { until } from '../../../support/until.ts';

const PREFIX = '/muster/default/services/orders/';

test(`the copies follow their source, and never go back or vanish early (seed ${SEED})`, async (t) => {
  const prng = new Prng(`${SEED}`);
  const pick = <T>(items: readonly T[]) => items[prng.int(0, items.length - 1)] as T;
  const [origin, local] = await Promise.all([startMuster(1), startMuster(1)]);
  const link = new Link(2);
  const from = await link.expose(`${origin.endpoints}`);
  const start = () => startSync(local.endpoints, ['cluster', `--from=${from}`, '--name=eu']);
  const importers = [start(), start()];
  t.after(() =>
    Promise.all([
      ...importers.map((one) => one.stop('SIGKILL')),
      link.close(),
      origin.close(),
      local.close(),
    ]),
  );
  await using eu = connect({ endpoints: origin.endpoints, ...QUIET });
  await using us = connect({ endpoints: local.endpoints, ...QUIET });
  await declare(us, 'orders', 'own@eu');
  const own = await listInstances(us, 'orders');

  // Ids are never used again, and versions only rise.
  const model = new Map<string, { version: string; status: string; weight: number }>();
  const versions = new Map<string, number>();
  const violations: string[] = [];
  const history = us.watch(PREFIX, { snapshot: false });
  await history.ready;
  const checked = (async () => {
    for await (const change of history) {
      const key = change.type === 'put' ? change.entry.key : 'key' in change ? change.key : '';
      const id = /\/(\w+)@eu$/.exec(key)?.[1];
      if (id === undefined) continue;
      const { version = Number.POSITIVE_INFINITY, changedBy } =
        change.type === 'put' ? JSON.parse(change.entry.value) : {};
      if (change.type === 'delete' && model.has(id)) violations.push(`${id} was removed early`);
      if (!changedBy && Number(version) <= (versions.get(id) ?? 0))
        violations.push(`${id} was written again as ${version}`);
      versions.set(id, Number(version));
    }
  })();

  let [count, revision] = [0, 0];
  const change = async (times: number) => {
    for (let i = 0; i < times; i++) {
      const kind = model.size < 5 ? 'add' : pick(['add', 'update', 'update', 'delete', 'override']);
      const id = kind === 'add' ? `i${++count}` : pick([...model.keys()]);
      const before = model.get(id);
      if (kind === 'delete' && model.delete(id)) await eu.kv.delete(PREFIX + id, { idempotent: true });
      else if (kind === 'override' && before && versions.has(id)) {
        before.weight = ++count;
        await until(() =>
          send(us, overrideInstance({ service: 'orders', id: `${id}@eu` }, { weight: before.weight })),
        );
      } else {
        const fields = { version: `${++count}`, status: pick(['up', 'up', 'draining']) };
        model.set(id, { weight: 1, ...before, ...fields });
        ({ revision } = await eu.kv.put(
          PREFIX + id,
          { url: 'http://127.0.0.1:1', ...fields },
          { idempotent: true },
        ));
      }
    }
  };
  const agree = () =>
    until(async () => {
      const copies = await listInstances(us, 'orders', 'eu');
      assert.deepEqual(
        new Map(
          copies.map(({ id, version, status, weight }) => [id.slice(0, -3), { version, status, weight }]),
        ),
        model,
      );
    });
  const findLeader = () =>
    until(async () => {
      const { value = '' } = (await us.getHolder('/muster/~sync/default/eu')) ?? {};
      return importers.find((one) => new RegExp(`process ${one.process.pid}\\b`).test(value)) ?? false;
    });
  const replace = async (leader: Child, signal: NodeJS.Signals) => {
    await Promise.all([change(10), leader.stop(signal)]);
    importers[importers.indexOf(leader)] = start();
  };
  const restart = async ({ members: [member] }: MusterCluster) => {
    await member?.stop('SIGKILL');
    await member?.start();
  };
  const cut = async (compacts: boolean) => {
    link.cut();
    await change(30);
    if (compacts)
      await post(`${origin.endpoints}`, '/v3/kv/compaction', { revision }).then(() => restart(origin));
    link.heal();
    link.reset();
  };
  const faults = [
    async () => replace(await findLeader(), 'SIGKILL'),
    async () => replace(await findLeader(), 'SIGTERM'),
    async () => {
      const { process } = await findLeader();
      process.kill('SIGSTOP');
      await change(30).then(agree);
      process.kill('SIGCONT');
    },
    () => restart(origin),
    () => restart(local),
    () => cut(false),
    () => cut(true),
  ];
  await change(30).then(agree);
  for (let round = 0; round < 6; round++)
    for (const fault of prng.shuffle(faults)) {
      await change(prng.int(1, 30));
      await fault();
      await change(prng.int(0, 30));
      if (prng.float() < 0.7) await agree();
    }
  await agree();
  await history.close();
  await checked;
  assert.deepEqual(violations, []);
  assert.ok(versions.size > 10);
  assert.deepEqual(await listInstances(us, 'orders', 'local'), own);
});
