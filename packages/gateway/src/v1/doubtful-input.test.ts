/** Input that could be taken for something else is refused with a reason. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@muster/base/testing';
import type { InstanceList, Problem } from '@muster/contract';
import { json, putJson, testV1 } from '../../test/v1-harness.ts';
import { frameViolation } from './watch/client-frames.ts';

async function assertRefused(answer: Response | Promise<Response>, reason: RegExp): Promise<void> {
  const response = await answer;
  assert.equal(response.status, 400, String(reason));
  assert.match(((await response.json()) as Problem).detail ?? '', reason);
}

test('the lease id 0 is not taken for no lease, or for any', async () => {
  const { api, ask } = testV1({ clock: new ManualClock() });
  const before = api.machine.currentRevision;
  const ops = [{ put: { key: 'k', value: 'v', lease: '00' } }];
  await assertRefused(
    ask('/v1/kv/k?lease=0', { method: 'PUT', body: 'v' }),
    /^query \/lease: .* other than 0/,
  );
  await assertRefused(ask('/v1/batch', putJson({ ops }, 'POST')), /^body \/ops\/0\/put\/lease: /);
  await assertRefused(ask('/v1/leases', putJson({ ttl: 5, id: '0' }, 'POST')), /^body \/id: /);
  assert.equal(api.machine.currentRevision, before);
});

test('an empty parameter is not taken for true, for all or for none', async () => {
  const { ask } = testV1({ clock: new ManualClock() });
  await assertRefused(ask('/v1/kv?prefix=&all=', { method: 'DELETE' }), /all: expected boolean/);
  assert.equal((await ask('/v1/kv?prefix=&all', { method: 'DELETE' })).status, 200);
  for (const query of ['status=', 'health', 'tag=', 'tag=a&tag='])
    await assertRefused(ask(`/v1/services/orders/instances?${query}`), /^(status|health|tag): expected/);
});

test('a version range that is not supported is refused, and does not select nothing', async () => {
  const { ask } = testV1();
  for (const version of ['~2.1', '>=2', '<3', '=2', '2.x', '2.*', '*', '1 || 2', '1 - 2', '^', '^2 <2.5']) {
    for (const path of ['services/orders/instances?', 'services/orders/pick?', 'watch?service=orders&'])
      await assertRefused(ask(`/v1/${path}version=${encodeURIComponent(version)}`), /such as \^2\.1/);
    const sel = { service: { name: 'orders', version } };
    assert.equal(frameViolation({ t: 'sub', id: 'a', sel })?.pointer, '/sel/service/version', version);
  }
  for (const version of ['2.1.0~rc1', 'linux', 'build 7', '1.0-fix.x', '^v2.1.0-rc.1+b7']) {
    const at = '/v1/services/orders/instances';
    await ask(`${at}/a`, putJson({ version: version.replace('^', '') }));
    const { instances } = await json<InstanceList>(ask(`${at}?version=${encodeURIComponent(version)}`));
    assert.equal(instances.length, 1, version);
  }
});
