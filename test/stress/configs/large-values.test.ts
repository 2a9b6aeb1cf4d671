/** Large and costly configurations on a real member. `no-stall.test.ts` measures how long they hold its thread. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { ConfigRollout } from '@muster/contract';
import { createCommands } from '../../support/config-commands.ts';
import { FULL_BYTES } from '../../support/config-outages.ts';
import { checkDeletionAtQuota } from '../../support/config-room.ts';
import { startMuster } from '../../support/muster.ts';

async function start(t: TestContext, flags: string[] = []): Promise<string> {
  const cluster = await startMuster(1, { flags });
  t.after(cluster.close);
  return cluster.endpoints[0] as string;
}

test('config delete frees the room of a configuration that has filled the store', async (t) => {
  const url = await start(t, [`--quota-backend-bytes=${FULL_BYTES}`]);
  await checkDeletionAtQuota(url, url);
});

test('the effects of a dry run share one answer, and the commands count what a list leaves out', async (t) => {
  const url = await start(t);
  const ctl = createCommands([url]);
  const input = JSON.stringify(Object.fromEntries(Array.from({ length: 10_005 }, (_, at) => [`k${at}`, 1])));
  await ctl.config('set', 'limits', '{"own":1}', '--namespace=prod');

  const planned = await fetch(`${url}/v1/configs/limits?format=json&dryRun=true`, {
    method: 'PUT',
    body: input,
  });
  const { effects = [] } = (await planned.json()) as ConfigRollout;
  assert.deepEqual(
    effects.map(({ differences, more }) => [differences.length, more]),
    [
      [5000, 5005],
      [5000, 5005],
    ],
  );
  assert.match(
    (await ctl.succeed(['set', 'limits', '--dry-run'], { input })).stdout,
    /leaves out 5005 fields\n$/,
  );

  await ctl.succeed(['set', 'limits'], { input });
  assert.match(await ctl.config('diff', 'limits'), /\+ k9999: 1\nThe list leaves out 5 fields\n$/);
  assert.match((await ctl.succeed(['get', 'limits', '--source'])).stderr, /The list leaves out 5 fields\n$/);
});
