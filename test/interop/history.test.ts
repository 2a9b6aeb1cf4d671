/** The registry's history through a stand-alone gateway. etcd tells its compact revision and its progress only to a watch. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { History, HistoryDiff, Instance, Problem } from '@muster/contract';
import { startEtcd } from '../support/etcd.ts';
import { makeGateway } from '../support/gateway.ts';
import { goProgram } from '../support/go.ts';
import { freePorts } from '../support/ports.ts';

const program = goProgram('etcd-3.7.5');

test('steps, differences and compaction in front of etcd 3.7.5', {
  skip: program === undefined,
}, async (t) => {
  const etcd = await startEtcd(program as string);
  const gateway = makeGateway((await freePorts(1))[0] as number, [etcd.url]);
  t.after(() => gateway.stop().then(etcd.stop));
  await gateway.start();
  const ask = async <T>(path: string, method = 'GET', body?: object): Promise<T> => {
    const init = {
      method,
      ...(body && { body: JSON.stringify(body), headers: { 'content-type': 'application/json' } }),
    };
    return JSON.parse((await (await fetch(gateway.url + path, init)).text()) || '{}');
  };
  const stepsAt = async (query: string) =>
    (await ask<History>(`/v1/history${query}`)).steps.map(({ revision, added, removed }) => [
      revision,
      added,
      removed,
    ]);
  assert.deepEqual(await stepsAt(''), []);
  // The gateway's own key and its events take revisions in between.
  const register = async (id: string) =>
    (
      await ask<Instance>(`/v1/services/s/instances/${id}`, 'PUT', {
        url: 'http://10.0.0.1',
        permanent: true,
      })
    ).modRevision;
  const [first, second] = [await register('a'), await register('b')];
  const { revision: third } = await ask<{ revision: number }>(
    '/v1/delete?key=/muster/default/services/s/a',
    'POST',
  );
  await Promise.all(Array.from({ length: 300 }, () => ask('/v1/kv/other', 'PUT', {})));
  assert.deepEqual(await stepsAt(''), [
    [first, 1, 0],
    [second, 1, 0],
    [third, 0, 1],
  ]);
  assert.deepEqual(await stepsAt('?service=none'), []);
  const { changes } = await ask<HistoryDiff>(`/v1/history/diff?at=${first}`);
  assert.deepEqual(
    changes.map(({ before, after }) => [before?.id, after?.id]),
    [
      ['a', undefined],
      [undefined, 'b'],
    ],
  );

  await ask('/v3/kv/compaction', 'POST', { revision: second, physical: true });
  assert.deepEqual(await stepsAt(`?at=${second}`), [[third, 0, 1]]);
  for (const path of ['/v1/history', '/v1/history/diff']) {
    const { code, compactRevision } = await ask<Problem>(`${path}?at=${first}`);
    assert.deepEqual([code, compactRevision], ['COMPACTED', second]);
  }
});
