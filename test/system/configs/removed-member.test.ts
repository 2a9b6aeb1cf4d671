import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startMuster } from '../../support/muster.ts';
import { until } from '../../support/until.ts';

test('a change waits for the readers that a removed member may have had', async (t) => {
  const cluster = await startMuster(3);
  t.after(() => cluster.close());
  const [first, , third] = cluster.endpoints;
  const post = (url: string, body: object) => fetch(url, { method: 'POST', body: JSON.stringify(body) });
  const publish = (body: string, prefer: string) =>
    fetch(`${first}/v1/configs/orders?format=json`, { method: 'PUT', headers: { prefer }, body });
  assert.equal((await publish('{"rate":1}', 'wait')).status, 200);

  const status = await post(`${third}/v3/kv/range`, { key: 'AA==' });
  const { header } = (await status.json()) as { header: { member_id: string } };
  await cluster.members[2]?.stop('SIGKILL');
  await until(async () => (await post(`${first}/v3/cluster/member/remove`, { ID: header.member_id })).ok);

  assert.equal((await publish('{"rate":2}', 'wait=1')).status, 202);
});
