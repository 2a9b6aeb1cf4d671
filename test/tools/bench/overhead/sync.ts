/** What `musterd sync cluster` costs with ten instances for each of `clients`, between two clusters of three. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, connect } from '@muster/sdk';
import { awaitState, declare, QUIET, startSync } from '../../../support/sync.ts';
import { listUrls, measureCpu, type Setup, startMembers } from './parts.ts';

/** Events are recorded, and garbage is collected, within this time. */
const SETTLE_MS = 20_000;

async function startSide(setup: Setup) {
  const { cluster } = await startMembers(setup, 3);
  const endpoints = listUrls(cluster);
  return { cluster, endpoints, muster: setup.stack.use(connect({ endpoints, ...QUIET })) };
}

async function runInBatches(count: number, work: (at: number) => Promise<unknown>): Promise<void> {
  for (let at = 0; at < count; at += 100)
    await Promise.all(Array.from({ length: 100 }, (_, i) => work(at + i)));
}

async function startImport(setup: Setup) {
  const [origin, local] = [await startSide(setup), await startSide(setup)];
  await runInBatches(10 * setup.clients, (at) => declare(origin.muster, `s${Math.floor(at / 20)}`, `i${at}`));
  const sinceMs = performance.now();
  const importer = startSync(local.endpoints, ['cluster', `--from=${origin.endpoints}`, '--name=eu']);
  setup.stack.defer(async () => void (await importer.stop('SIGKILL')));
  await awaitState(local.muster, 'synced');
  console.error(`  the first import took ${Math.round(performance.now() - sinceMs)} ms`);
  return { origin, local };
}

/** Ten renewing instances share a client, which is cheaper for the members than a client each. */
export async function prepareIdleImport(setup: Setup) {
  const { local } = await startImport(setup);
  const [empty, fleet] = [await startSide(setup), await startSide(setup)];
  const clients = Array.from({ length: setup.clients }, () =>
    connect({ endpoints: fleet.endpoints, ...QUIET }),
  );
  // Deregistering them all would take minutes, so their cluster goes first.
  setup.stack.defer(async () => {
    await fleet.cluster.close();
    await Promise.all(clients.map((one) => one.close()));
  });
  await runInBatches(10 * setup.clients, async (at) =>
    clients[Math.floor(at / 10)]?.services.register({
      name: `s${Math.floor(at / 20)}`,
      url: 'http://127.0.0.1:1',
      shutdown: false,
    }),
  );
  await sleep(SETTLE_MS);
  return [fleet, local].map((side) => async () => {
    const readRevision = async () => (await side.muster.kv.list('none')).revision;
    const before = await readRevision();
    const [used = 0, least = 0] = await Promise.all(
      [side, empty].map(({ cluster }) => measureCpu(cluster, setup.seconds)),
    );
    assert.equal(await readRevision(), before, 'nothing is written while nothing changes');
    console.error(`  ${used.toFixed(2)} % against ${least.toFixed(2)} % of an empty cluster`);
    return used - least;
  });
}

/** Its functions return the median time from the start of a write until a view in the importing cluster has it. */
export async function prepareImportedChange(setup: Setup) {
  const { origin, local } = await startImport(setup);
  const view = await local.muster.services.discover('s0');
  await sleep(SETTLE_MS);
  let version = 0;
  const measure = async (writer: Client) => {
    const times: number[] = [];
    for (let i = 0; i < 20 * setup.seconds; i++) {
      const { promise, resolve } = Promise.withResolvers<number>();
      const [off, sinceMs] = [view.on('change', () => resolve(performance.now())), performance.now()];
      await declare(writer, 's0', 'changing', { version: `${version++}` });
      times.push((await promise) - sinceMs);
      off();
      await sleep(50);
    }
    return times.sort((a, b) => a - b)[times.length >> 1] as number;
  };
  return [() => measure(local.muster), () => measure(origin.muster)];
}
