import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RolloutProgress } from '../core/host.ts';
import type { ServiceSpec } from '../core/service-spec.ts';
import type { Replica } from './replica.ts';
import { decideJoining, findCanaryMistake, planRestart } from './restart-plan.ts';

const WEB = { kind: 'server', scheme: 'http', replicas: 1 };
const DATABASE = { ...WEB, scheme: 'tcp' };

const CASES: [what: string, spec: object, oldCount: number, batches: string][] = [
  ['replicas are replaced one at a time', { ...WEB, replicas: 2 }, 2, '+1 -1, +1 -1'],
  ['surplus replicas go last', { ...WEB, replicas: 2 }, 4, '+1 -1, +1 -3'],
  ['a service can go to no replicas', { ...WEB, replicas: 0 }, 2, '+0 -2'],
  ['a fixed port is freed first', { ...WEB, port: 80 }, 1, '-1 +1'],
  ['a job never runs twice', { ...WEB, kind: 'job' }, 1, '-1 +1'],
  ['stop-first ends all replicas', { ...WEB, replicas: 2, updateOrder: 'stop-first' }, 2, '-2 +2'],
  ['a database stops first', DATABASE, 1, '-1 +1'],
  ['a database stops first after a cancelled restart has left a second replica', DATABASE, 2, '-2 +1'],
  ['a TCP service can start first', { ...DATABASE, updateOrder: 'start-first' }, 1, '+1 -1'],
];

for (const [what, spec, oldCount, expected] of CASES)
  test(what, () => {
    const replicas = Array.from({ length: oldCount }, (_, index) => ({ spec, index, isUp: true }) as Replica);
    const batches = planRestart(spec as ServiceSpec, replicas, false).map(({ indexes, old, stopsFirst }) =>
      stopsFirst ? `-${old.length} +${indexes.length}` : `+${indexes.length} -${old.length}`,
    );
    assert.equal(batches.join(', '), expected);
  });

test('a successor has the number of its predecessor, in whatever order they are replaced', () => {
  const spec = { ...WEB, replicas: 4 } as ServiceSpec;
  const replicas = [1, 0, 2].map((index) => ({ spec, index, isUp: index !== 2 }) as Replica);
  const batches = planRestart(spec, replicas, false).map(
    ({ indexes, old }) => `${indexes} for ${old.map(({ index }) => index).join() || 'none'}`,
  );
  assert.deepEqual(batches, ['2 for 2', '1 for 1', '0 for 0', '3 for none']);
});

test('a worker is refused as a canary before it is asked for a version', () => {
  const worker = { key: 'mailer', kind: 'worker', replicas: 1, fields: {} } as ServiceSpec;
  assert.match(findCanaryMistake(worker, []) ?? '', /mailer takes none: restart it without --canary/);
});

test('a service that stops first is not replaced by a version whose rollout runs', () => {
  const decide = (fields: object, state: RolloutProgress['state']) => {
    const makeSpec = (version: string) => ({
      ...WEB,
      key: 'shop',
      name: 'shop',
      ...fields,
      fields: { version },
    });
    const old = [{ spec: makeSpec('1'), instance: { isRunning: true, url: 'http://old' } } as Replica];
    return decideJoining(
      makeSpec('2') as ServiceSpec,
      old,
      { version: '2', state, share: 5, reason: '', changedAt: '' },
      {},
    );
  };

  assert.equal(decide({}, 'running'), true);
  for (const fields of [{ port: 80 }, { id: 'shop' }, { updateOrder: 'stop-first' }, { scheme: 'tcp' }]) {
    assert.throws(() => decide(fields, 'running'), /shop was not replaced.*5 %.*rollout promote shop/);
    assert.equal(decide(fields, 'promoted'), false);
  }
});
