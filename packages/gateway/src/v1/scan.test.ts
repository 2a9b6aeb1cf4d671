import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { utf8 } from '@muster/base';
import { scan } from '@muster/store-access';
import { collectGarbage } from '../../../../test/support/garbage.ts';
import { testV1 } from '../../test/v1-harness.ts';
import { DEFAULT_LIMITS } from '../limits/gateway-limits.ts';

test('a scan that waits for its client does not keep the slice that it has given out', async () => {
  const { api } = testV1();
  for (const key of ['a', 'b']) await api.put({ key: utf8(key), value: utf8('v') });
  const span = { key: utf8('a'), rangeEnd: utf8('c') };
  const slices = scan(api, { span }, { ...DEFAULT_LIMITS, sliceItemsFirst: 1 }, {});
  const first = await slices.next().then(({ value }) => new WeakRef(value?.kvs as object));
  await nextTurn();
  collectGarbage();
  assert.equal(first.deref(), undefined);
  assert.equal((await slices.next()).value?.kvs.length, 1);
});
