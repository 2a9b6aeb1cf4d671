import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { startMuster } from '../../../support/muster.ts';
import { forkFleet, INSTANCES_OF_SERVICE } from '../../../tools/bench/registry/fleet-clients.ts';

const CLIENTS = 60;
const TTL_SECONDS = 6;

test('after an outage longer than the ttl, a fleet resumes without snapshots, writes or losses', async (t) => {
  const { members, endpoints, close } = await startMuster(1);
  t.after(close);
  const settings = { connection: { endpoints }, clients: CLIENTS, ttlSeconds: TTL_SECONDS };
  await using fleet = await forkFleet({ ...settings, doomedPerService: 1 });
  await fleet.start();
  const revisions = await fleet.countRevisions();
  const { snapshots } = await fleet.check();
  assert.ok(snapshots > 0, 'the first snapshots are counted');

  await Promise.all(members.map((member) => member.stop('SIGKILL')));
  await fleet.killDoomed();
  await sleep(TTL_SECONDS * 1000);
  await Promise.all(members.map((member) => member.start()));

  // A live instance that was not renewed would expire together with the dead ones.
  assert.deepEqual(await fleet.awaitExpiries(), { removals: 0, snapshots });
  const expiries = CLIENTS / INSTANCES_OF_SERVICE;
  assert.equal(await fleet.countRevisions(), revisions + expiries);
});
