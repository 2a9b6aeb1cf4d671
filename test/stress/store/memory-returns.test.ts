/** The members of the packed musterd give their memory back once their instances have gone. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { NAMES } from '../../../apps/dev/src/release/published.ts';
import { packed } from '../../support/packed.ts';
import { portsInARow } from '../../support/ports.ts';
import { compact, installMusterd, listMemory, perform } from '../../tools/bench/cost/meter.ts';
import { startCluster } from '../../tools/bench/servers.ts';

const INSTANCES = Number(process.env.INSTANCES ?? 50_000);
const RETURN_SECONDS = 120;
const EMPTY_MULTIPLE_MAX = 2;

test("two minutes after its instances and their history have gone, a member takes at most twice an empty member's memory", async (t) => {
  const cluster = await startCluster(
    await installMusterd(await packed(NAMES.musterd)),
    3,
    await portsInARow(6),
  );
  t.after(() => cluster.close());
  const empty = listMemory(cluster);
  const hasReturned = () =>
    listMemory(cluster).every((mib, i) => mib <= EMPTY_MULTIPLE_MAX * (empty[i] as number));
  const note = (when: string) =>
    t.diagnostic(`${when}: ${listMemory(cluster).map(Math.round).join(', ')} MiB`);
  note('empty');

  // A lookup loads a member's catalog.
  for (const { url } of cluster.nodes) assert.ok((await fetch(`${url}/v1/services`)).ok);
  await perform(cluster, 'register', INSTANCES);
  note(`with ${INSTANCES} instances`);

  await perform(cluster, 'deregister', INSTANCES);
  await compact(cluster);
  let seconds = 0;
  for (; seconds < RETURN_SECONDS && !hasReturned(); seconds++) await sleep(1000);
  note(`${seconds} s after they have gone`);
  assert.ok(hasReturned(), 'a member has kept its memory');
});
